#!/usr/bin/env bash
# Usage: vm.sh [TEST...]
# Boots Debian 13 with its Docker Engine in QEMU, and runs vm-guest.sh there. The machine has
# cgroup v2, systemd, AppArmor and Yama, and no network. It needs Linux on x86-64, and uses KVM if
# that is available.
. harness/dev/make/common.sh
PATH=$PATH:/usr/sbin
need qemu-system-x86_64 qemu-system-x86
need mmdebstrap mmdebstrap
need fakeroot fakeroot

packages=linux-image-amd64,systemd-sysv,udev,dbus,apparmor,docker.io,docker-cli,docker-buildx,python3
machine=$PWD/bin/vm # the disk, which no test changes
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

if [ ! -e "$machine/disk" ]; then
	echo "installing Debian 13, this happens once"
	mkdir -p "$machine" "$work/root"
	# shellcheck disable=SC2016 # hooks get the new root as $1
	mmdebstrap --quiet --variant=apt --include="$packages" \
		--setup-hook='mkdir -p "$1/etc/initramfs-tools/conf.d" && cd "$1/etc/initramfs-tools" &&
			echo MODULES=list >conf.d/small && printf "%s\n" virtio_pci virtio_blk ext4 >modules' \
		--customize-hook='chroot "$1" useradd --create-home --groups docker tester' \
		--customize-hook='echo "share /mnt 9p trans=virtio,msize=512000" >"$1/etc/fstab"' \
		trixie "$work/root.tar"
	(cd "$work" && fakeroot sh -c 'tar -xf root.tar -C root && mke2fs -q -t ext4 -d root disk 30G')
	cp "$work/root/vmlinuz" "$work/root/initrd.img" "$machine"
	mv "$work/disk" "$machine"
fi

echo "building cartwheel and the images that the machine cannot download"
share=$work/share
harness/dev/packaging/tree.sh linux amd64 "$share/installed" amd64
cp harness/dev/make/vm-guest.sh "$share"
cp -r harness/cluster/compose/testdata/store "$share"
use_image_flags
go build -o "$share/store/store" ./harness/cluster/compose/testdata/store
bin/cartwheel test --target etcd --nemesis none --time 3s --results "$work/results" >/dev/null
images=(cartwheel-host)
for image in $(docker images --format '{{.Repository}}:{{.Tag}}' cartwheel-packages); do
	if docker run --rm --network none --entrypoint test "$image" -e /usr/bin/etcd; then
		images+=("$image")
	fi
done
docker save --output "$share/images.tar" "${images[@]}"
echo "$@" >"$share/tests"

# Without the processor's support, a /dev/kvm may still open. QEMU then hangs after an internal error.
# Emulation gets one processor: with two, QEMU before 8.1 sometimes crashes a kernel that patches its
# own code (QEMU's commit deba78709a).
accelerator=tcg processors=1
if [ -w /dev/kvm ] && grep -qwE 'vmx|svm' /proc/cpuinfo; then accelerator=kvm processors=2; fi

qemu-system-x86_64 -accel $accelerator -cpu Nehalem -smp $processors -m 4G -nic none -no-reboot \
	-display none -serial stdio -kernel "$machine/vmlinuz" -initrd "$machine/initrd.img" \
	-drive "file=$machine/disk,format=raw,if=virtio,snapshot=on" \
	-virtfs "local,path=$share,mount_tag=share,security_model=none" \
	-append "root=/dev/vda rw console=ttyS0 quiet loglevel=2 panic=-1 mitigations=off \
systemd.show_status=no systemd.run=/mnt/vm-guest.sh" </dev/null

[ -e "$share/results.tar" ] || die "the virtual machine has stopped before the end of its tests"
mkdir -p "$RESULTS/vm"
tar -xf "$share/results.tar" -C "$RESULTS/vm"
[ -e "$share/passed" ] || die "a test has failed in the virtual machine: see $RESULTS/vm"
