# An index of verbs; each is one line that you could type yourself.
.PHONY: help up down test ci gate transcripts bin

COMPILING = @echo 'Compiling; the first build takes about five minutes of processor time.'

help: ## this list
	@grep -E '^[a-z0-9-]+:.*##' $(MAKEFILE_LIST) | sed 's/:.*## /\t/'

up: ## a local cluster of ten nodes, until Ctrl-C
	$(COMPILING)
	go run ./cmd/paxosctl local up

down: ## stop the local cluster
	go run ./cmd/paxosctl local down

test: ## the quick tests, which need only Go
	go test ./...

ci: ## what CI runs; needs root, and installs what is missing
	.ci/run

gate: ## every suite in its long form, before a release; .ci/run release -h lists its parts
	.ci/run release

transcripts: ## write the golden conversations anew; read the diff
	go test ./test/transcripts -rewrite

bin: ## paxosctl, and the program of all nodes, in bin/
	$(COMPILING)
	go build -o bin/ ./cmd/paxosctl ./cmd/node
