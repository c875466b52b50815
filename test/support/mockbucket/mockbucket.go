// Package mockbucket is an S3-compatible store in memory, whose requests a test can make fail. It works in simulated
// time.
//
// It knows only the requests of package backups, and checks no signature. Package seaweed starts a real store.
package mockbucket

import (
	"bytes"
	"crypto/md5" // #nosec G501 -- S3's checksum
	"encoding/base64"
	"encoding/xml"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// pageKeys is how many keys a listing returns at once. It is small, so that tests see several pages.
const pageKeys = 50

// Fault answers a request in place of the store. It may call serve, which carries the request out.
type Fault func(w http.ResponseWriter, r *http.Request, serve func(http.ResponseWriter))

// Kind says how a store differs from a plain S3 bucket.
type Kind string

const (
	Plain     Kind = ""
	Google    Kind = "Google"    // answers 404 to the DELETE of a missing key
	Locked    Kind = "locked"    // lets no object be replaced or removed
	Versioned Kind = "versioned" // a DELETE only adds a delete marker, and reports that
)

// Kinds lists all kinds.
var Kinds = []Kind{Plain, Google, Locked, Versioned}

// Store implements http.Handler. All buckets exist, and share their keys. The zero value is an empty store.
type Store struct {
	Kind Kind // set it before the first request

	mu           sync.Mutex
	writes       map[string]int
	fault        Fault
	objects      map[string][]byte
	uploads      map[string]map[int][]byte
	lastUploadID int
}

// SetFault sends all later requests to f, or to the store if f is nil.
func (s *Store) SetFault(f Fault) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.fault = f
}

// Keys returns the sorted keys of all objects, and the number of uploads that are neither complete nor aborted.
func (s *Store) Keys() (keys []string, uploads int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Sorted(maps.Keys(s.objects)), len(s.uploads)
}

// Rewritten returns the keys that were the target of more than one PUT.
func (s *Store) Rewritten() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.writes)), func(key string) bool { return s.writes[key] < 2 })
}

// Object returns a copy of an object's content, or nil.
func (s *Store) Object(key string) []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	return bytes.Clone(s.objects[key])
}

// SetObject replaces an object. A nil content removes it.
func (s *Store) SetObject(key string, content []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.objects == nil {
		s.objects = map[string][]byte{}
	}
	if s.objects[key] = content; content == nil {
		delete(s.objects, key)
	}
}

// Refuse answers with one of S3's errors.
func Refuse(w http.ResponseWriter, status int, code string) {
	w.WriteHeader(status)
	fmt.Fprintf(w, "<Error><Code>%s</Code><Message>The mock says %[1]s.</Message></Error>", code)
}

// IsCompletion reports whether a request is a CompleteMultipartUpload.
func IsCompletion(r *http.Request) bool {
	return r.Method == http.MethodPost && r.URL.Query().Has("uploadId")
}

func (s *Store) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var body bytes.Buffer
	body.Grow(int(max(r.ContentLength, 0)) + bytes.MinRead)
	if _, err := body.ReadFrom(r.Body); err != nil {
		return
	}
	s.mu.Lock()
	fault := s.fault
	s.mu.Unlock()
	if fault == nil {
		s.serve(w, r, body.Bytes())
		return
	}
	r.Body = io.NopCloser(bytes.NewReader(body.Bytes()))
	fault(w, r, func(w http.ResponseWriter) { s.serve(w, r, body.Bytes()) })
}

func (s *Store) serve(w http.ResponseWriter, r *http.Request, body []byte) {
	bucket, key, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
	query := r.URL.Query()
	w.Header().Set("ETag", `"mock"`)
	switch {
	case r.Method == http.MethodPut && !hasChecksum(r, body):
		Refuse(w, http.StatusBadRequest, "InvalidRequest")
	case query.Has("location"):
		_, _ = io.WriteString(w, "<LocationConstraint>us-east-1</LocationConstraint>")
	case query.Has("list-type"):
		s.list(w, query.Get("prefix"), max(query.Get("start-after"), query.Get("continuation-token")))
	case query.Has("uploads") && r.Method == http.MethodGet:
		_, _ = io.WriteString(w, "<ListMultipartUploadsResult></ListMultipartUploadsResult>")
	case query.Has("uploads"), query.Has("uploadId"):
		if answer, ok := s.serveUpload(r, bucket, key, body); !ok {
			Refuse(w, http.StatusNotFound, "NoSuchUpload")
		} else if r.Method == http.MethodDelete {
			w.WriteHeader(http.StatusNoContent)
		} else {
			_, _ = io.WriteString(w, answer)
		}
	case r.Method == http.MethodPut, r.Method == http.MethodDelete:
		s.putOrDelete(w, r.Method, key, body)
	default:
		s.mu.Lock()
		content, exists := s.objects[key]
		if s.mu.Unlock(); !exists {
			Refuse(w, http.StatusNotFound, "NoSuchKey")
			return
		}
		http.ServeContent(w, r, "", time.Unix(1, 0), bytes.NewReader(content))
	}
}

func (s *Store) putOrDelete(w http.ResponseWriter, method, key string, body []byte) {
	s.mu.Lock()
	_, exists := s.objects[key]
	if s.writes == nil {
		s.writes = map[string]int{}
	}
	if method == http.MethodPut {
		s.writes[key]++
	}
	switch s.mu.Unlock(); {
	case exists && s.Kind == Locked:
		Refuse(w, http.StatusForbidden, "RetentionPolicyNotMet")
	case method == http.MethodPut:
		s.SetObject(key, body)
	case !exists && (s.Kind == Google || s.Kind == Locked):
		Refuse(w, http.StatusNotFound, "NoSuchKey")
	default:
		s.SetObject(key, nil)
		w.Header().Set("X-Amz-Delete-Marker", strconv.FormatBool(s.Kind == Versioned))
		w.WriteHeader(http.StatusNoContent)
	}
}

// hasChecksum reports whether a request has the checksum that Object Lock demands.
func hasChecksum(r *http.Request, body []byte) bool {
	sum := md5.Sum(body) // #nosec G401 -- see the import
	return r.Header.Get("Content-Md5") == base64.StdEncoding.EncodeToString(sum[:])
}

func (s *Store) list(w io.Writer, prefix, after string) {
	type object struct {
		Key  string
		Size int
	}
	var page struct {
		XMLName               struct{} `xml:"ListBucketResult"`
		IsTruncated           bool
		NextContinuationToken string
		Contents              []object
	}
	s.mu.Lock()
	for _, key := range slices.Sorted(maps.Keys(s.objects)) {
		if key <= after || !strings.HasPrefix(key, prefix) {
			continue
		} else if page.IsTruncated = len(page.Contents) == pageKeys; page.IsTruncated {
			break
		}
		page.Contents, page.NextContinuationToken = append(page.Contents, object{key, len(s.objects[key])}), key
	}
	s.mu.Unlock()
	_ = xml.NewEncoder(w).Encode(page) // the caller may be gone
}

// serveUpload starts, extends, completes or aborts a multipart upload. exists is false for an unknown upload ID.
func (s *Store) serveUpload(r *http.Request, bucket, key string, body []byte) (answer string, exists bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	id := r.URL.Query().Get("uploadId")
	if id == "" {
		if s.uploads == nil {
			s.uploads = map[string]map[int][]byte{}
		}
		s.lastUploadID++
		s.uploads[strconv.Itoa(s.lastUploadID)] = map[int][]byte{}
		return fmt.Sprintf("<InitiateMultipartUploadResult><UploadId>%d</UploadId></InitiateMultipartUploadResult>",
			s.lastUploadID), true
	}
	parts, exists := s.uploads[id]
	if exists && r.Method == http.MethodPut {
		number, _ := strconv.Atoi(r.URL.Query().Get("partNumber"))
		parts[number] = body
		return "", true
	}
	if delete(s.uploads, id); !exists || r.Method == http.MethodDelete {
		return "", exists
	}
	var completion struct{ Part []struct{ PartNumber int } }
	_ = xml.Unmarshal(body, &completion) // an invalid body yields an empty object
	var content [][]byte
	for _, part := range completion.Part {
		content = append(content, parts[part.PartNumber])
	}
	if s.objects == nil {
		s.objects = map[string][]byte{}
	}
	s.objects[key] = slices.Concat(content...)
	return "<CompleteMultipartUploadResult><Bucket>" + bucket + "</Bucket></CompleteMultipartUploadResult>", true
}
