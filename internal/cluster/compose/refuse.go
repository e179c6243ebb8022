package compose

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"reflect"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
)

// The fields that a copy honours, or that make no difference to it. Any other is refused, so a
// field that Compose gains later is never ignored by accident.
const (
	serviceFields = ` name profiles deploy develop restart scale attach container_name extends links
		annotations cap_add cap_drop cpus cpuset cpu_shares command configs dns dns_opt dns_search
		entrypoint environment env_file extra_hosts group_add hostname image init labels label_file
		logging mem_limit mem_reservation memswap_limit networks pids_limit platform privileged
		pull_policy pull_refresh_after read_only secrets security_opt shm_size stop_grace_period
		stop_signal sysctls tmpfs ulimits user volumes working_dir build depends_on expose
		healthcheck ports stdin_open tty #extensions `
	buildFields = ` context dockerfile dockerfile_inline args labels cache_from cache_to no_cache
		additional_contexts pull network target tags platforms provenance sbom #extensions `
)

// unsupported lists the fields of a struct that are set, and are not among the known ones.
func unsupported(of any, known string) (names []string) {
	for field, value := range reflect.ValueOf(of).Fields() {
		name, _, _ := strings.Cut(field.Tag.Get("yaml"), ",")
		if field.Anonymous {
			names = append(names, unsupported(value.Interface(), known)...)
		} else if name != "-" && !value.IsZero() && !slices.Contains(strings.Fields(known), name) {
			names = append(names, name)
		}
	}
	return names
}

// refusals names all that cannot work in a private copy.
func (f *File) refusals() error {
	var errs []error
	for _, name := range f.project.ServiceNames() {
		s := f.project.Services[name]
		refused := unsupported(s, serviceFields)
		if s.Build != nil {
			for _, field := range unsupported(*s.Build, buildFields) {
				refused = append(refused, "build."+field)
			}
		}
		for _, v := range s.Volumes {
			switch info, err := os.Stat(v.Source); {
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
		text := fmt.Sprint(s.Environment.ToMapping(), s.Entrypoint, s.Command, s.ExtraHosts)
		for _, host := range []string{"host.docker.internal", "host-gateway"} {
			if strings.Contains(text, host) {
				refused = append(refused, host)
			}
		}
		for _, file := range f.files(s) {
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

// address returns the fixed address of a service, if it has one.
func address(s types.ServiceConfig) (fixed []netip.Addr) {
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
		for i, a := range address(f.project.Services[name]) {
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
