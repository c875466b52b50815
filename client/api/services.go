package api

import "paxos/paxos"

// Registration is an instance of a service that is registered until a lease ends.
type Registration struct {
	Name string `json:"name"` // of the service
	// ID tells the instances on one host apart. The default is Name.
	ID string `json:"id,omitempty"`
	// Address is an IP address or a host name. The default is the address from which the instance is registered.
	Address string            `json:"address,omitempty"`
	Port    int               `json:"port"`
	Tags    []string          `json:"tags,omitempty"`
	Meta    map[string]string `json:"meta,omitempty"`
	// Lease is 0 for an instance that was registered through Consul's API.
	Lease LeaseID `json:"lease,omitempty"`
	// Health is the Status and Output of a check that the caller runs itself. Register again to change them. An
	// [Instance] shows them in Checks.
	Health *HealthCheck `json:"health,omitempty"`
}

// Instance is a registered instance of a service, with its health.
type Instance struct {
	Registration
	Node string `json:"node"` // the host from which it was registered
	// Status is "passing", "warning" or "critical": the worst of its checks, or "critical" during maintenance.
	Status      string        `json:"status"`
	Maintenance string        `json:"maintenance,omitempty"` // the reason
	Checks      []HealthCheck `json:"checks,omitempty"`
}

// HealthCheck is the state of one check of an [Instance].
type HealthCheck struct {
	ID     string `json:"id"`
	Status string `json:"status"`
	Output string `json:"output,omitempty"`
}

// Services lists registered instances of services. Client.Services returns it.
type Services struct {
	Revision  paxos.Number `json:"revision"`
	Instances []Instance   `json:"instances"` // sorted by name, node and ID
	// Warning says why the client service that answers cannot run health checks, or is empty.
	Warning string `json:"warning,omitempty"`
}
