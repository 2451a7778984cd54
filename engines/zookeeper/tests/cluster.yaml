otherImage: "zookeeper:3.8-jre-17"
restored: OnceAdopted
