otherImage: "mariadb:10"
restored: ByItself
# Members copy all data whenever they join, which takes long. The other losses include the incidents that are left out.
without:
- AllDeleted
- VolumesLost: [2]
