otherImage: "etcd:3"
restored: OnceAdopted
canBeCopied: true
