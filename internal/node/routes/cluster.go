package routes

import (
	"fmt"
	"slices"

	"github.com/gin-gonic/gin"

	"paxos/client/api"
	"paxos/internal/node/httpio"
	"paxos/internal/node/serve"
	"paxos/internal/security/tlsnet"
	"paxos/paxos"
)

// checkCluster refuses a request whose header tlsnet.HeaderCluster names another cluster.
//
// Routes for users' data require exactly the same cluster. For the other routes a common origin (the cluster's id
// before any recovery) is enough, and a node without a cluster answers too: init, restore and recovery depend on that.
func (s *Server) checkCluster(c *gin.Context) error {
	sender, err := paxos.ParseLineage(c.Request.Header.Get(tlsnet.HeaderCluster))
	if err != nil {
		return httpio.BadRequest(fmt.Errorf("header %s: %w", tlsnet.HeaderCluster, err), "/health shows the id")
	}
	if sender.IsZero() {
		return nil
	}
	own := s.links.Hub.Dialer.Lineage()
	switch {
	case own.Cluster == sender.Cluster, !own.Excludes(sender) && !s.Router.servesData(c):
		return nil
	case own.IsZero():
		return s.NoCluster()
	}
	s.links.Hub.Dialer.SetCluster(c.Writer.Header())
	return &serve.Error{Code: serve.WrongCluster,
		Detail: fmt.Sprintf("a stranger answers at %s: this %s belongs to cluster %s, not to cluster %s",
			s.Settings.Advertise, s.Settings.ID, own.Cluster, sender.Cluster),
		Hint: "nothing was changed; check the addresses and data directories of both clusters"}
}

// servesData reports whether the route of a request reads or writes users' data.
func (r *Router) servesData(c *gin.Context) bool {
	key := Key{c.Request.Method, c.FullPath()}
	return slices.ContainsFunc(r.Routes, func(route Route) bool {
		return route.Key == key && (route.Class == Login || route.Class == User || route.Class == Admin)
	})
}

// strangerAtSeed returns a clause that names a process of another cluster at one of the seeds, or "".
func (s *Server) strangerAtSeed() string {
	for _, stranger := range s.strangers() {
		if stranger.Seed && !s.links.Gossip.Lineage().IsZero() {
			return fmt.Sprintf("; the seed %s belongs to another cluster: check --data, --machines and --join",
				stranger.Gossip)
		}
	}
	return ""
}

// strangers returns the processes of other clusters that gossip has seen recently.
func (s *Server) strangers() (list []api.Stranger) {
	if s.links.Gossip == nil {
		return nil
	}
	for _, stranger := range s.links.Gossip.Strangers() {
		list = append(list, api.Stranger(stranger))
	}
	return list
}
