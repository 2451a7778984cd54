# This image has a newer version of MySQL.
otherImage: "mysql:8"
restored: OnceAdopted
singlePrimary: true
