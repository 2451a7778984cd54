use serde_json::json;

use super::review::MountTable;
use super::*;

const CONTENT: &str = "ok: The data is on a volume, in /data/db.";
const ALARM: &str = "error: The data is in /data/db, which is on an emptyDir and is lost with the pod. [data-not-on-volume]";

#[test]
fn only_the_nearest_mount_of_the_own_container_counts_and_only_by_its_kind() {
    for (mut inner, is_kept) in [
        (json!({"persistentVolumeClaim": {"claimName": "b"}}), true),
        (json!({"hostPath": {"path": "/srv"}, "emptyDir": null}), true),
        (json!({"nfs": {}}), true),
        (json!({"csi": {"driver": "smb.csi.k8s.io"}}), true),
        (json!({"csi": {"driver": "lvm.example.com"}}), false),
        (json!({"ephemeral": {}}), false),
        (json!({"emptyDir": {}}), false),
        (json!({}), false),
    ] {
        inner["name"] = json!("inner");
        let mounts = json!([{"name": "inner", "mountPath": "/data/db/"}, {"name": "outer", "mountPath": "/data"}]);
        let outer = json!({"name": "outer", "persistentVolumeClaim": {"claimName": "a"}});
        let pod = json!({"containers": [{"name": "db", "volumeMounts": mounts}], "volumes": [outer, inner]});
        let volumes = Volumes::of(PodSpec::from_json_ref(&pod));
        assert_eq!(volumes.keeps("db", Path::new("/data/db/files")), Some(is_kept), "{inner}");
        assert_eq!(volumes.keeps("db", Path::new("/data/db2")), Some(true));
        assert_eq!(volumes.keeps("sidecar", Path::new("/data")), None);
        assert_eq!(volumes.variable("db").1, if is_kept { "/data/db\n/data" } else { "/data" });
    }
}

fn corrected(table: &str, preflight: &str) -> String {
    MountTable::parse(&format!("mount overlay /\n{table}")).correct(preflight, false)
}

#[test]
fn a_released_script_is_overruled_where_the_mount_of_the_data_is_not_persistent() {
    let on_claim = "volume /data\nfolder /data/db\nmount ext4 /data\nmount ext4 /data/configdb";
    assert_eq!(corrected(on_claim, CONTENT), CONTENT);
    for table in [&format!("{on_claim}\nmount ext4 /data/db"), "folder /data/db\nmount ext4 /data"] {
        let output = corrected(table, CONTENT);
        assert!(
            output.starts_with("error: The data in /data/db is lost") && output.ends_with("[data-not-on-volume]"),
            "{output}"
        );
        assert_eq!(corrected(table, ALARM), ALARM);
    }
    assert!(corrected("volume /data\nmount ext4 /data\nmount ext4 /data/db", CONTENT).ends_with("[not-checked]"));
}

#[test]
fn only_a_persistent_volume_on_tmpfs_is_excused() {
    assert_eq!(corrected("volume /data\nmount tmpfs /data", ALARM), "ok: The data in /data/db is on the volume at /data.");
    for table in ["mount tmpfs /data", "volume /data\nmount tmpfs /data\nmount tmpfs /data/db", "volume /data\nmount ext4 /data"]
    {
        assert_eq!(corrected(table, ALARM), ALARM, "{table}");
    }
}
