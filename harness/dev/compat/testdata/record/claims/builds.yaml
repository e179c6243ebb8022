# Two values of the setting stand for two builds of the store.
name: shop
image: unused
port: 7
client: ./client.py
promises: quorum
settle: 1s
timeout: 20s
settings: {defect: [none, garbles]}
