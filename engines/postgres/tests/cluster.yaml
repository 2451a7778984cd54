otherImage: "postgres:15-bookworm"
restored: ByItself
singlePrimary: true
keepsConnection: true
