package page

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/gin-gonic/gin"

	"paxos/client"
	"paxos/internal/node/httpio"
	"paxos/internal/page/scene"
	"paxos/internal/store/storeio"
)

// keepaliveEvery keeps proxies from closing the stream of a scene that waits for its viewer.
const keepaliveEvery = 5 * time.Second

// GetScenes lists the scenes, which are scripted demonstrations of Paxos. For each scene that cannot play on this
// cluster, it adds the reason.
func (s *Server) GetScenes(c *gin.Context) error {
	type sceneInfo struct {
		*scene.Scene
		Obstacle scene.Text `json:"obstacle,omitzero"`
	}
	var list []sceneInfo
	for _, sc := range scene.All {
		list = append(list, sceneInfo{sc, sc.Obstacle(s.newStage(c))})
	}
	return storeio.Reply(c, http.StatusOK, map[string]any{"scenes": list})
}

// PostScene plays a scene, and streams its steps as server-sent events. The scene ends when the request does, or
// its caller's login.
func (s *Server) PostScene(c *gin.Context) error {
	sc, stage, err := s.stageFor(c)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(c.Request.Context())
	defer cancel()
	defer context.AfterFunc(s.Life, cancel)()
	run := &sceneRun{viewerLeft: ctx.Done(), ended: make(chan struct{})}
	if s.awaitCleanup(ctx); !s.playing.CompareAndSwap(nil, run) {
		return newScenePlayingError()
	}
	defer close(run.ended)
	defer s.playing.Store(nil)

	if c.GetString(authorizationKey) != "" {
		proof := storeio.CredentialsOf(c.Request)
		var checker sync.WaitGroup
		checker.Go(func() { s.awaitEndOfLogin(ctx, proof); cancel() })
		defer func() { cancel(); checker.Wait() }()
	}
	steps := make(chan scene.Step)
	stage.Show = func(ctx context.Context, step scene.Step) error { return s.showStep(ctx, stage, steps, step) }
	go func() {
		defer close(steps)
		_ = sc.Play(ctx, stage) // the last step reports the error
	}()
	stream, keepalive := storeio.BeginEvents(c), time.NewTicker(keepaliveEvery)
	defer keepalive.Stop()
	for err = stream.Raw([]byte(": playing\n\n")); ; {
		if err != nil {
			cancel() // the page is gone; wait until the scene has cleaned up
		}
		select {
		case <-keepalive.C:
			err = stream.Raw([]byte(":\n\n"))
		case step, open := <-steps:
			if !open {
				return nil
			}
			err = stream.Event("step", 0, step)
		}
	}
}

// sceneRun is a scene that is playing or cleaning up.
type sceneRun struct {
	viewerLeft <-chan struct{} // closed when the viewer has left
	ended      chan struct{}   // closed after the cleanup
}

// awaitCleanup waits for the end of a scene that its viewer has left, so that the viewer can start another one at once.
func (s *Server) awaitCleanup(ctx context.Context) {
	p := s.playing.Load()
	if p == nil {
		return
	}
	select {
	case <-p.viewerLeft:
	case <-time.After(time.Second): // the new request may arrive before the old one is closed
		return
	}
	select {
	case <-p.ended:
	case <-ctx.Done():
	}
}

func newScenePlayingError() error {
	return httpio.NewProblem("scene-playing", http.StatusConflict, "another scene is playing",
		"wait for its end, or close its page")
}

// stageFor returns the scene that a request names, and its stage: the cluster to play on. It fails if the scene may not
// play.
func (s *Server) stageFor(c *gin.Context) (*scene.Scene, *scene.Stage, error) {
	sc := scene.Find(c.Param("name"))
	if sc == nil || sc.Interactive {
		return nil, nil, httpio.NewProblem("not-found", http.StatusNotFound,
			fmt.Sprintf("there is no scene %.40q with a script", c.Param("name")),
			"GET /ui/api/scenes lists the scenes")
	}
	confirmed, err := httpio.Flag(c, "confirm")
	if err != nil {
		return nil, nil, err
	}
	if _, err := s.faultsFor(c); sc.Local && err != nil {
		return nil, nil, err
	}
	stage := s.newStage(c)
	if why := sc.Obstacle(stage).EN; why != "" {
		return nil, nil, httpio.BadRequest(errors.New(why), "")
	}
	if sc.Deletes && !confirmed {
		return nil, nil, httpio.BadRequest(fmt.Errorf("the scene %s deletes an acceptor's disk", sc.Name),
			"add ?confirm to play it")
	}
	return sc, stage, nil
}

// newStage returns the cluster on which a scene plays, with the rights of the request's caller.
func (s *Server) newStage(c *gin.Context) *scene.Stage {
	faults, _ := s.faultsFor(c) // nil after an error
	login := c.GetString(authorizationKey)
	stage := &scene.Stage{Targets: s.targets, Faults: faults, Life: s.Life, Home: s.Settings.ID,
		IsSecure: s.Settings.TLS.On(),
		Client:   func(address string) (*client.Client, error) { return s.clientFor(address, login) }}
	if onKubernetes() {
		stage.Kubectl = kubectl
	}
	return stage
}

// showStep sends a step to the viewer. In a local cluster it then waits for PostNext. In other clusters that request
// could reach another client service, so the page paces the steps by itself.
func (s *Server) showStep(ctx context.Context, stage *scene.Stage, steps chan<- scene.Step, step scene.Step) error {
	select {
	case <-s.next: // drop a stale signal from an earlier step
	default:
	}
	step.Waits = step.Waits && stage.Faults != nil
	if steps <- step; !step.Waits {
		return nil
	}
	select {
	case <-s.next:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// PostNext continues a scene that is waiting for its viewer.
func (s *Server) PostNext(c *gin.Context) error {
	select {
	case s.next <- struct{}{}:
	default:
	}
	c.Status(http.StatusNoContent)
	return nil
}
