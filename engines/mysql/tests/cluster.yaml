otherImage: "mysql:8"
restored: OnceAdopted
singlePrimary: true
