otherImage: "mongo:7"
restored: OnceAdopted
singlePrimary: true
