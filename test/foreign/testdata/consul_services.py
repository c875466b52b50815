"""Lists the passing instances of web, or registers, fails or deregisters a service, with python-consul."""
import sys

import consul

c = consul.Consul(port=int(sys.argv[1]))
verb = sys.argv[2]
if verb == 'list':
    for entry in c.health.service('web', passing=True)[1]:
        print(entry['Service']['Port'])
elif verb == 'come':
    print(c.agent.service.register('script', port=1, tags=['a'], check=consul.Check.ttl('1h'))
          and c.agent.check.ttl_pass('service:script'))
elif verb == 'fail':
    print(c.agent.check.ttl_fail('service:script', notes='on purpose'))
else:
    print(c.agent.service.deregister('script'))
