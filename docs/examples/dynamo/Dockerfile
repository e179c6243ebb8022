ARG PYTHON_IMAGE=python:3-slim
FROM $PYTHON_IMAGE
COPY store.py /
CMD ["python3", "/store.py"]
