package catalog

import (
	"cmp"
	"encoding/json"
	"slices"
)

// StaticCheck is a check that is never run: it keeps its status until it is replaced. Its JSON is stored on disk.
type StaticCheck struct {
	ID     string `json:"id"`
	Name   string `json:"name"`
	Notes  string `json:"notes,omitempty"`
	Kind   string `json:"kind,omitempty"`
	Status Status `json:"status"`
	Output string `json:"output,omitempty"`
	// Definition tells a monitor outside the store how to probe. The store only stores and returns it.
	Definition json.RawMessage `json:"definition,omitempty"`
}

// MaintenanceKind is the Kind of a check that shows a maintenance.
const MaintenanceKind = "maintenance"

// maintenanceCheck returns the check that shows the maintenance of a "Node" or a "Service".
func maintenanceCheck(id, subject, reason string) StaticCheck {
	return StaticCheck{ID: id, Name: subject + " Maintenance Mode", Notes: reason, Kind: MaintenanceKind,
		Status: Critical}
}

// findStatic returns the index of a check, or -1.
func findStatic(list []StaticCheck, id string) int {
	return slices.IndexFunc(list, func(c StaticCheck) bool { return c.ID == id })
}

// withoutCheck returns a copy of list without the check with that ID.
func withoutCheck(list []StaticCheck, id string) []StaticCheck {
	return slices.DeleteFunc(slices.Clone(list), func(c StaticCheck) bool { return c.ID == id })
}

// withChecks returns a copy of list with more checks, which replace any checks with the same IDs.
func withChecks(list []StaticCheck, more ...StaticCheck) []StaticCheck {
	list = slices.Clone(list)
	for _, c := range more {
		if at := findStatic(list, c.ID); at >= 0 {
			list[at] = c
		} else {
			list = append(list, c)
		}
	}
	return list
}

// OwnChecks returns the current state of the instance's checks and of its maintenance, without the checks of its node.
func (i *Instance) OwnChecks() (list []StaticCheck) {
	if i.Maintenance != "" {
		list = append(list, maintenanceCheck(maintenancePrefix+i.ID, "Service", i.Maintenance))
	}
	for at, c := range i.Checks {
		list = append(list, StaticCheck{ID: c.ID, Name: c.Name, Notes: c.Notes, Kind: c.Kind(),
			Status: i.Results[at].Status(), Output: i.Results[at].Output})
	}
	return append(list, i.StaticChecks...)
}

// MaintenanceReason returns why the instance or its node is out of service, or "" if neither is.
func (i *Instance) MaintenanceReason() string {
	if at := findStatic(i.Node.Checks, nodeMaintenanceID); at >= 0 {
		return cmp.Or(i.Maintenance, i.Node.Checks[at].Notes)
	}
	return i.Maintenance
}
