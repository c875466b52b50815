package page

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/gin-gonic/gin"

	"paxos/client"
	"paxos/internal/node/httpbase"
	"paxos/internal/node/httpio"
	"paxos/internal/page/scene"
	"paxos/internal/store/storeio"
)

// keepaliveEvery keeps proxies from closing the stream of a scene that waits.
const keepaliveEvery = 5 * time.Second

// GetScenes lists the scenes, and says why some cannot play here.
func (s *Server) GetScenes(c *gin.Context) error {
	type listed struct {
		*scene.Scene
		Obstacle scene.Text `json:"obstacle,omitzero"`
	}
	var list []listed
	for _, sc := range scene.All {
		list = append(list, listed{sc, sc.Obstacle(s.stage(c))})
	}
	return storeio.Reply(c, http.StatusOK, map[string]any{"scenes": list})
}

// PostScene plays a scene, and streams its steps as server-sent events. The scene ends when the request does.
func (s *Server) PostScene(c *gin.Context) error {
	sc, stage, err := s.stageFor(c)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(c.Request.Context())
	defer cancel()
	defer context.AfterFunc(s.Life, cancel)()
	own := &performance{left: ctx.Done(), ended: make(chan struct{})}
	if s.awaitCleanup(ctx); !s.playing.CompareAndSwap(nil, own) {
		return scenePlaying()
	}
	defer close(own.ended)
	defer s.playing.Store(nil)

	steps := make(chan scene.Step)
	stage.Show = func(ctx context.Context, step scene.Step) error { return s.show(ctx, stage, steps, step) }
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

// performance is a scene that plays or cleans up.
type performance struct {
	left  <-chan struct{} // closed when the viewer has left
	ended chan struct{}   // closed after the cleanup
}

// awaitCleanup waits for the end of a scene that its viewer has left, so that the viewer can start another one at once.
func (s *Server) awaitCleanup(ctx context.Context) {
	p := s.playing.Load()
	if p == nil {
		return
	}
	select {
	case <-p.left:
	case <-time.After(time.Second): // the new request may arrive before the old one is closed
		return
	}
	select {
	case <-p.ended:
	case <-ctx.Done():
	}
}

func scenePlaying() error {
	return httpbase.NewProblem("scene-playing", http.StatusConflict, "another scene is playing",
		"wait for its end, or close its page")
}

func (s *Server) stageFor(c *gin.Context) (*scene.Scene, *scene.Stage, error) {
	sc := scene.Find(c.Param("name"))
	if sc == nil || sc.Interactive {
		return nil, nil, httpbase.NewProblem("not-found", http.StatusNotFound,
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
	stage := s.stage(c)
	if why := sc.Obstacle(stage).EN; why != "" {
		return nil, nil, httpio.BadRequest(errors.New(why), "")
	}
	if sc.Deletes && !confirmed {
		return nil, nil, httpio.BadRequest(fmt.Errorf("the scene %s deletes an acceptor's disk", sc.Name),
			"add ?confirm to play it")
	}
	return sc, stage, nil
}

// stage returns the cluster as a request may use it.
func (s *Server) stage(c *gin.Context) *scene.Stage {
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

// show sends a step. In a local cluster it then waits for PostNext. Elsewhere that request could reach another client
// service, so the page sets the pace by itself.
func (s *Server) show(ctx context.Context, stage *scene.Stage, steps chan<- scene.Step, step scene.Step) error {
	select {
	case <-s.next: // left from an earlier step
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

// PostNext continues the scene that waits.
func (s *Server) PostNext(c *gin.Context) error {
	select {
	case s.next <- struct{}{}:
	default:
	}
	c.Status(http.StatusNoContent)
	return nil
}
