#!/bin/bash
# Runs in the virtual machine of vm.sh, which shares /mnt with it. It installs cartwheel, and as an
# ordinary user runs the tests named in /mnt/tests, or all. Each must be valid.
set -euo pipefail
exec &>/dev/ttyS0
systemctl start docker
cp -r /mnt/installed/{bin,lib} /usr/local
docker load --quiet --input /mnt/images.tar
docker info --format 'Docker {{.ServerVersion}}, cgroup v{{.CgroupVersion}}, Linux {{.KernelVersion}}'
cd /home/tester
mkdir results
cp -r /mnt/store .
chown -R tester: .

cartwheel() { runuser -u tester -- /usr/local/bin/cartwheel "$@" 2>&1 | cat; }
# Emulated processors are slow, so the load is light and the time limits are generous.
run() { cartwheel test --seed 1 --rate 10 --time 15s --timeout 10s --settle 2m "$@"; }

run_test() {
	case $1 in
	doctor) cartwheel doctor ;;
	cart) cartwheel test --seed 1 --rate 10 --workload cart --nemesis partition ;;
	disk=rollback | disk=wipe) # etcd does not promise to survive these
		# One such fault may take as long as the load, and a second one would find no writes to lose.
		cartwheel test --seed 1 --rate 10 --workload cart --nemesis "$1" --gap-time 1m
		;;
	compose)
		cartwheel init store &&
			sed -i 's/^promises: FILL_IN/promises: eventual/' store/cartwheel.yaml &&
			run --target store/cartwheel.yaml --workload unique --concurrency 3 --nemesis power=all \
				--settle 20s
		;;
	torn) # this seed tears a write
		run --target etcd --nemesis power=all --seed 4 --time 18s --fault-time 1s --gap-time 5s &&
			grep -rhoE 'kept [0-9]+ of [0-9]+ bytes' --include=verdict.json results
		;;
	membership*)
		# Four idle members almost fill an emulated processor, so the commands of one change may
		# take longer than the default of --startup.
		run --target etcd --nemesis "$1" --rate 2 --time 40s --gap-time 1m --startup 15m
		;;
	*) run --target etcd --nemesis "$1" ;;
	esac
}

tests=$(cat /mnt/tests) passed=0 failed=0
for name in ${tests:-doctor cart compose packet pause kill clock power torn crash=call crash=function \
	stall disk=slow disk=full disk=rotten disk=rollback disk=wipe operator membership=join}; do
	began=$SECONDS status=0
	run_test "$name" || status=$?
	echo "== $name: exit $status after $((SECONDS - began)) s"
	if [ $status = 0 ]; then passed=$((passed + 1)); else failed=$((failed + 1)); fi
done
tar -cf /mnt/results.tar -C results .
echo "$passed passed, $failed failed"
[ $failed != 0 ] || touch /mnt/passed
