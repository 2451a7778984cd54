otherImage: "apache/kafka:3"
restored: ByItself
# The data of a copy belongs to the controllers of the original.
canBeCopied: false
