package compose

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
)

// The fields that a copy honours, or that make no difference to it. Any other is refused, so a
// field that Compose gains later is never ignored by accident. NAME=VALUE allows one value.
const (
	supportedServiceFields = ` name profiles deploy develop restart scale attach container_name extends links
		annotations cap_add cap_drop cpus cpuset cpu_shares command configs dns dns_opt dns_search
		entrypoint environment env_file extra_hosts group_add hostname image init labels label_file
		logging mem_limit mem_reservation memswap_limit networks pids_limit platform privileged
		pull_policy pull_refresh_after read_only secrets security_opt shm_size stop_grace_period
		stop_signal sysctls tmpfs ulimits user volumes working_dir build depends_on expose
		healthcheck ports stdin_open tty #extensions blkio_config cgroup_parent cpu_count
		cpu_percent cpu_period cpu_quota domainname isolation log_driver log_opt mac_address
		mem_swappiness oom_kill_disable oom_score_adj storage_opt volume_driver
		cgroup=private ipc=private ipc=shareable ipc=none runtime=runc network_mode=bridge
		network_mode=default network_mode=none `
	supportedBuildFields = ` context dockerfile dockerfile_inline args labels cache_from cache_to no_cache
		additional_contexts pull network target tags platforms provenance sbom #extensions
		extra_hosts isolation no_cache_filter shm_size ulimits `
)

// unsupportedFields lists the fields of a struct that are set, and are not among the known ones.
func unsupportedFields(config any, known string) (names []string) {
	for field, value := range reflect.ValueOf(config).Fields() {
		name, _, _ := strings.Cut(field.Tag.Get("yaml"), ",")
		if field.Anonymous {
			names = append(names, unsupportedFields(value.Interface(), known)...)
			continue
		}
		empty := value.IsZero() || (value.Kind() == reflect.Slice || value.Kind() == reflect.Map) && value.Len() == 0
		if name != "-" && !empty && !slices.ContainsFunc(strings.Fields(known), func(k string) bool {
			return k == name || k == name+"="+value.String()
		}) {
			names = append(names, name)
		}
	}
	return names
}

// checkSupported names all that cannot work in a private copy.
func (f *File) checkSupported() error {
	var errs []error
	for _, name := range f.project.ServiceNames() {
		s := f.project.Services[name]
		if networkNamespaceOwner(s) != "" {
			s.NetworkMode = "" // it is checked once the nodes are known
		}

		refused := unsupportedFields(s, supportedServiceFields)
		if s.Build != nil {
			for _, field := range unsupportedFields(*s.Build, supportedBuildFields) {
				refused = append(refused, "build."+field)
			}
		}

		for _, v := range s.Volumes {
			switch info, err := os.Stat(v.Source); {
			case isStandardDeviceMount(v):
			case v.Type == "bind" && (strings.HasSuffix(v.Source, ".sock") ||
				slices.Contains([]string{"/", "/proc", "/sys", "/dev"}, v.Source) ||
				err == nil && !info.IsDir() && !info.Mode().IsRegular()):
				refused = append(refused, "the bind mount of "+v.Source)
			case !slices.Contains([]string{"bind", "volume", "tmpfs"}, v.Type):
				refused = append(refused, "a volume of type "+v.Type)
			case v.Volume != nil && v.Volume.Subpath != "":
				refused = append(refused, "the subpath of a volume")
			}
		}

		for _, n := range s.Networks {
			if n != nil && n.Ipv6Address != "" {
				refused = append(refused, "ipv6_address")
			}
		}

		// Through this machine's ports, nodes would bypass partitions or reach the user's own.
		for _, host := range append(hostGatewayNames(s), "host.docker.internal") {
			if configMentions(s, host) && !slices.Contains(refused, host) {
				refused = append(refused, host)
			}
		}

		for _, file := range f.mountedFiles(s) {
			if file.external {
				refused = append(refused, "the external config or secret "+file.Target)
			}
		}

		if len(refused) > 0 {
			errs = append(errs, fmt.Errorf("service %s: a private copy cannot have %s: remove that, "+
				"leave the service out (--without %[1]s), or start the project yourself and use --attach",
				name, strings.Join(refused, ", ")))
		}
	}
	return errors.Join(errs...)
}

// isStandardDeviceMount reports whether a bind mount only repeats a device that every container
// has.
func isStandardDeviceMount(v types.ServiceVolumeConfig) bool {
	random := []string{"/dev/random", "/dev/urandom"}
	return slices.Contains(random, v.Source) && slices.Contains(random, v.Target)
}

// hostGatewayNames lists the names in extra_hosts that stand for this machine. The copy omits them.
func hostGatewayNames(s types.ServiceConfig) (names []string) {
	for name, addresses := range s.ExtraHosts {
		if slices.Contains(addresses, "host-gateway") {
			names = append(names, name)
		}
	}
	return names
}

// configMentions reports whether the command or a variable of a service has a word or a path.
func configMentions(s types.ServiceConfig, word string) bool {
	text := fmt.Sprint(s.Environment.ToMapping().Values(), s.Entrypoint, s.Command)
	pattern := `[^\w-]` + regexp.QuoteMeta(strings.ToValidUTF8(word, "")) + `[^\w-]`
	return regexp.MustCompile(pattern).MatchString(text)
}

// fixedAddresses returns the fixed address of a service, if it has one.
func fixedAddresses(s types.ServiceConfig) (fixed []netip.Addr) {
	for _, n := range s.Networks {
		if n != nil && n.Ipv4Address != "" {
			a, _ := netip.ParseAddr(n.Ipv4Address) // no subnet contains the zero value
			fixed = append(fixed, a)
		}
	}
	return fixed
}

// subnet returns the subnet of the fixed addresses, or the zero value if there are none.
func (f *File) subnet() (found netip.Prefix, err error) {
	for _, name := range f.project.ServiceNames() {
		for i, a := range fixedAddresses(f.project.Services[name]) {
			for _, n := range f.project.Networks {
				for _, pool := range n.Ipam.Config {
					if p, _ := netip.ParsePrefix(pool.Subnet); !found.IsValid() && p.Contains(a) {
						found = p.Masked()
					}
				}
			}
			if i > 0 || !found.Contains(a) || a == found.Addr().Next() {
				return found, fmt.Errorf("service %s: ipv4_address %s: a private copy has one network, "+
					"so fixed addresses must be in one subnet of the file, and not be its first", name, a)
			}
		}
	}
	return found, nil
}
