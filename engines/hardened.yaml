# What hardened images lack of the programs that the built-in policies call. Their data folders are in support.yaml.
#
# The sources are the definitions in docker-hardened-images/catalog at 30c3db97, and in chainguard-images/images at cd7edd23.
#
# An image is from a publisher if one of `folders` is a part of its path, or if its name begins with `prefix`. Its profile is the first one that has
# its name, and whose `variant`, if any, is a word of its tag. An image without a profile is not known to lack anything.
#
#   lacks       programs that `inject.shell` adds
#   needs       programs that it cannot add
#   instead     what to use then
#   uncertain   `lint` only warns, because the definition is not public, or because only a part of the policy is affected
- name: dhi.io
  folders: [dhi.io, dhi-io, dhi]
  prefix: dhi-
  profiles:
  - {images: [postgres], variant: alpine}
  - {images: [redis], variant: compat}
  - {images: [postgres, pgvector, mysql, redis, valkey, mongodb, etcd, rabbitmq], variant: dev}
  - {images: [postgres, pgvector], lacks: [sed, grep, tar]}
  - {images: [mysql, valkey], lacks: [sed, grep]}
  - {images: [mongodb], variant: compat, lacks: [sed, grep]}
  - {images: [mongodb], lacks: [sh], needs: [bash, mongosh, mongodump], instead: its variant `compat` or `dev`}
  - {images: [etcd], lacks: [sh], needs: [etcdctl], instead: its variant `dev`}
  - {images: [rabbitmq], lacks: [grep]}
  - {images: [opensearch], needs: [curl], instead: the official image}
  - {images: [kafka], variant: native, needs: [java], instead: a variant without `native`}
  - {images: [nats, openbao, vault], variant: dev, lacks: [wget]}
  - {images: [vault], variant: compat, lacks: [wget]}
  - {images: [vault], variant: helm, lacks: [grep, wget]}
  - {images: [redis, nats, openbao, vault], lacks: [sh]}
- name: chainguard
  folders: [cgr.dev, cgr-dev, cgr, chainguard]
  prefix: chainguard-
  profiles:
  - {images: [mongodb], variant: dev, needs: [mongosh, mongodump], instead: the official image for backups and switchovers, uncertain: true}
  - {images: [mongodb], lacks: [sh], needs: [bash, mongosh, mongodump], instead: the official image}
  - {images: [valkey, etcd, nats], variant: dev}
  - {images: [valkey], lacks: [sh]}
  - {images: [etcd, nats], lacks: [sh], uncertain: true}
