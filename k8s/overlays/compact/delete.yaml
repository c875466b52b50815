# Removes the objects that a patch's target selects.
$patch: delete
apiVersion: v1
kind: Any
metadata:
  name: any
