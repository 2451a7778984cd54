package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"golang.org/x/sys/unix"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// A volume of a StorageClass with the parameter sized: "true" is a tmpfs, which its node mounts over the volume's directory. It runs out of space, reports
// its size and grows while it is in use. It needs no loop device, and nothing of it outlives the node. A file beside the directory holds its size.

func sizeFile(dir string) string { return dir + ".size" }

func isSized(dir string) bool {
	_, err := os.Stat(sizeFile(dir))
	return err == nil
}

func writeSize(dir string, bytes int64) error {
	return os.WriteFile(sizeFile(dir), []byte(strconv.FormatInt(bytes, 10)), 0o600)
}

// mountSized mounts the file system of a sized volume, unless an earlier pod has left it mounted.
func mountSized(dir string) error {
	var own, parent unix.Stat_t
	if !isSized(dir) || (unix.Stat(dir, &own) == nil && unix.Stat(filepath.Dir(dir), &parent) == nil && own.Dev != parent.Dev) {
		return nil
	}
	if isExt4(dir) {
		return mountExt4(dir)
	}
	size, err := os.ReadFile(sizeFile(dir))
	if err != nil {
		return err
	}
	if err := unix.Mount("tmpfs", dir, "tmpfs", 0, "size="+string(size)); err != nil {
		return err
	}
	return create(dir)
}

// remove deletes a volume of either kind. If another node has mounted something on the directory, the kernel unmounts that with the directory's removal.
func remove(dir string) error {
	if err := unix.Unmount(dir, unix.MNT_DETACH); err != nil && err != unix.EINVAL && err != unix.ENOENT {
		return err
	}
	if err := os.RemoveAll(dir); err != nil {
		return err
	}
	return errors.Join(os.RemoveAll(imageFile(dir)), os.RemoveAll(sizeFile(dir)))
}

func (n nodeServer) NodeExpandVolume(_ context.Context, r *csi.NodeExpandVolumeRequest) (*csi.NodeExpandVolumeResponse, error) {
	dir, bytes := n.store.volume(r.VolumeId), r.GetCapacityRange().GetRequiredBytes()
	if !isSized(dir) {
		return nil, status.Error(codes.InvalidArgument, "only a sized volume can be expanded")
	}
	if err := unix.Mount("", dir, "", unix.MS_REMOUNT, fmt.Sprintf("size=%d", bytes)); err != nil {
		return nil, status.Error(codes.Internal, err.Error())
	}
	if err := writeSize(dir, bytes); err != nil {
		return nil, status.Error(codes.Internal, err.Error())
	}
	return &csi.NodeExpandVolumeResponse{CapacityBytes: bytes}, nil
}
