"""Stores and reads a setting, with the defaults of python-consul."""
import consul

c = consul.Consul()
print(c.kv.put('config/db/host', 'localhost'))
index, data = c.kv.get('config/db/host')
print(data['Value'].decode())
