version: v2
modules:
  - path: api
    lint:
      use:
        - STANDARD
      except:
        # Services are named with the nouns that users know (Log, Topics, Node), without a "Service" suffix.
        - SERVICE_SUFFIX
  # Other products' protocols must keep their original names and field numbers.
  - path: internal/compat/chiefofstate/proto
    lint:
      use:
        - MINIMAL
  - path: internal/compat/goethe/proto
    lint:
      use:
        - MINIMAL
  - path: internal/compat/bkes/proto
    lint:
      use:
        - MINIMAL
breaking:
  use:
    - FILE
  except:
    # The first release had no Java options. Adding them does not change the wire format.
    - FILE_SAME_JAVA_MULTIPLE_FILES
    - FILE_SAME_JAVA_OUTER_CLASSNAME
    - FILE_SAME_JAVA_PACKAGE
