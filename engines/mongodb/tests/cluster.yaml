otherImage: "mongo:7"
restored: OnceAdopted
singlePrimary: true
# A copy under another name needs a new list of members, which the policy does not write.
canBeCopied: false
