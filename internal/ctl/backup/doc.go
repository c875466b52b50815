// Package backup has the commands backup and restore. Package backups stores the files, and package plans decides
// whether nodes can be restored.
package backup
