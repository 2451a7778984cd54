otherImage: "redis:7"
restored: OnceAdopted
singlePrimary: true
keepsConnection: true
# The primary acknowledges writes that no replica has yet, so its volume must not be lost.
without:
- AllDeletedAndVolumeLost: 0
- VolumesLost: [0, 2]
