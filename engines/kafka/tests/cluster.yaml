otherImage: "apache/kafka:3"
restored: ByItself
