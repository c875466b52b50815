"""Increments a counter so many times, with the defaults of python-etcd3, and prints each value that it made."""
import sys

import etcd3


class DistributedCounter:
    def __init__(self, key):
        self.etcd = etcd3.client()
        self.key = key

    def increment(self):
        while True:
            old, _ = self.etcd.get(self.key)
            new = int(old) + 1
            succeeded, _ = self.etcd.transaction(
                compare=[self.etcd.transactions.value(self.key) == old],
                success=[self.etcd.transactions.put(self.key, str(new))],
                failure=[],
            )
            if succeeded:
                return new


counter = DistributedCounter('/counter')
for _ in range(int(sys.argv[1])):
    print(counter.increment())
