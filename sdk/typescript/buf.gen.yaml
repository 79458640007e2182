# Used by `npm run generate`. The output is committed.
version: v2
clean: true
inputs:
  - directory: ../../api
    types:
      - gesta.v1.Log.Append
      - gesta.v1.Log.AppendStream
      - gesta.v1.Log.Head
      - gesta.v1.Log.Read
      - gesta.v1.Cursors.GetCursor
      - gesta.v1.Cursors.SetCursor
      - gesta.v1.Entities.Execute
      - gesta.v1.Entities.ExecuteStream
      - gesta.v1.Entities.Transact
      - gesta.v1.Entities.State
      - gesta.v1.Entities.Delete
      - gesta.v1.Runtime.Attach
      - gesta.v1.Builds.StartBuild
      - gesta.v1.Subscriptions.Consume
      - gesta.v1.Subscriptions.Settle
      - gesta.v1.Subscriptions.WaitForSubscription
      - gesta.v1.Resources.ApplyResources
      - gesta.v1.Constraints
      - gesta.v1.Erasures.Erase
      - gesta.v1.Erasures.ListErasures
      - gesta.v1.Owners
      - gesta.v1.Queries.Query
      - gesta.v1.Queries.ListTables
      - gesta.v1.Lookups
      - gesta.v1.Cluster.Status
      - gesta.v1.Node.Status
      # buf skips a file unless one of its types is listed, and these two files have no methods.
      - gesta.v1.ConsumeRequest
      - gesta.v1.Event
plugins:
  - local: protoc-gen-es
    out: src/gen
    opt: [target=ts, import_extension=js]
