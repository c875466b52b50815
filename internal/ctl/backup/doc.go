// Package backup has the commands backup, restore and recover. Package backups stores the files, and package plans
// decides whether nodes can be restored.
package backup
