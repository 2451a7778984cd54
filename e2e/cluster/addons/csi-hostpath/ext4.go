package main

import (
	"fmt"
	"os"
	"os/exec"
)

// A sized volume of a StorageClass with the parameter ext4: "true" is a file system in a sparse file beside the volume's directory. It fills up like a
// disk, and unlike a tmpfs it does not count as a container's memory. The kernel frees its loop device when the last mount is gone.

func imageFile(dir string) string { return dir + ".ext4" }

func isExt4(dir string) bool {
	_, err := os.Stat(imageFile(dir))
	return err == nil
}

// formatExt4 reserves no blocks for root, like the CSI drivers of clouds.
func formatExt4(dir string, bytes int64) error {
	if isExt4(dir) {
		return nil
	}
	half := imageFile(dir) + ".half"
	if err := run("mkfs.ext4", "-q", "-F", "-m0", "-T", "default", half, fmt.Sprintf("%dk", bytes/1024)); err != nil {
		return err
	}
	return os.Rename(half, imageFile(dir))
}

func mountExt4(dir string) error { return run("mount", "-o", "loop", imageFile(dir), dir) }

func run(program string, arguments ...string) error {
	if output, err := exec.Command(program, arguments...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", program, err, output)
	}
	return nil
}
