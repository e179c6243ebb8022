# No claims besides the model, so that a short hunt checks everything.
name: shop
image: unused
port: 7
client: ./client.py
promises: quorum
settle: 1s
timeout: 20s
