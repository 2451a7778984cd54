otherImage: "etcd:3"
restored: OnceAdopted
