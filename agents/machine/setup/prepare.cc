#include "agents/machine/setup/prepare.h"

#include <openssl/rand.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>

#include "agents/machine/containerd/containerd.h"
#include "agents/machine/containerd/oci_runtimes.h"
#include "agents/machine/setup/bus_config.h"
#include "agents/machine/setup/certificates.h"
#include "agents/machine/setup/components.h"
#include "agents/machine/setup/founding.h"
#include "agents/machine/setup/preflight.h"
#include "agents/machine/setup/private_network.h"
#include "agents/machine/setup/registries.h"
#include "agents/machine/state/authentication.h"
#include "agents/machine/state/backup_keys.h"
#include "agents/machine/state/ranges.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/host/interface/interfaces.h"
#include "services/common/host/os/files.h"
#include "services/common/host/os/programs.h"
#include "services/common/host/secrets/keyring.h"

namespace kubus::machine {
namespace {

constexpr int kSecretDirectory = 0700;

Status make_layout(const Layout& layout) {
  for (const std::string& dir : {layout.dir, layout.dir + "/bus", layout.logs(), layout.run(),
                                 layout.store(), layout.kubelet()}) {
    if (Status s = make_directories(dir); !s) return s;
  }
  for (const std::string& dir : {layout.dir + "/pki", layout.dir + "/credentials"}) {
    if (Status s = make_directories(dir, kSecretDirectory); !s) return s;
  }
  return {};
}

// Encrypts Secrets. Apart from the store's files, and readable by their owner only.
Status prepare_secrets_keys(const Layout& layout, int64_t now) {
  if (exists(layout.pki("secrets.keys"))) return {};
  secrets::KeyBytes bytes;
  if (RAND_bytes(bytes.data(), static_cast<int>(bytes.size())) != 1)
    return Error(Code::kInternal, "cannot create the key of Secrets: no random numbers");
  secrets::KeyRing ring;
  ring.add_newest(secrets::key_of(bytes, codec::format_time(now)));
  return write_file(layout.pki("secrets.keys"), ring.render(), kSecretMode);
}

// Long before the first backup, so that each copy of pki/ has it.
Status prepare_backup_key(const Layout& layout) {
  if (exists(layout.pki(kBackupKeysFile))) return {};
  auto secret = new_backup_secret();
  return secret ? write_backup_secrets(layout.pki(""), {*secret}) : secret.error();
}

int pod_mtu(const ClusterConfig& config) {
  constexpr int kMinIpv6Mtu = 1280;
  int mtu = agents::mtu_at(config.address).value_or(agents::kEthernetMtu);
  return is_dual_stack(config.pod_cidr) ? std::max(mtu, kMinIpv6Mtu) : mtu;
}

// After a boot, Pods could otherwise start before the network agent does.
Status guard_pods(const ClusterConfig& config, const Layout& layout) {
  if (config.node.empty() || !uses_wireguard(config)) return {};
  std::vector<std::string> argv = network_of(config, layout).argv;
  argv.erase(argv.begin() + 1, argv.begin() + 3);  // the credentials
  argv.emplace_back("--guard");
  auto done = output_of_program(argv);
  if (done) return {};
  return Error(Code::kUnavailable, "cannot keep Pods inside WireGuard: " + done.error().message);
}

}  // namespace

Status prepare(const ClusterConfig& config, const Layout& layout, int64_t now) {
  make_room_to_start(layout);
  if (Status s = make_layout(layout); !s) return s;
  if (!config.joined()) {
    if (Status s = prepare_member(config, layout, now); !s) return s;
    if (Status s = prepare_certificates(config, layout, now); !s) return s;
    reset_stream_limit(layout);
    if (Status s = write_bus_config(config, layout); !s) return s;
    if (Status s = prepare_secrets_keys(layout, now); !s) return s;
    if (Status s = prepare_backup_key(layout); !s) return s;
    if (Status s = write_providers(config, layout); !s) return s;
  }
  if (!config.node.empty() && config.runtime_endpoint.empty()) {
    bool crun = config.prefer_crun && agents::check_crun(agents::read_runtime_facts()).ok();
    Status s = agents::prepare_containerd(layout.containerd(),
                                          {config.network != "none", pod_mtu(config),
                                           config.service_cidr, config.proxy_mode != "nftables"},
                                          crun ? "crun" : "runc");
    if (s) s = write_registries(config, layout.containerd() + "/registries");
    if (!s) return s;
  }
  if (Status s = guard_pods(config, layout); !s) return s;
  // Last: a directory with this file is complete.
  if (Status s = write_config(layout, config); !s) return s;
  std::string restored = layout.restored_settings();
  if (!exists(restored) || std::remove(restored.c_str()) == 0) return {};
  return Error(Code::kInternal, "cannot remove " + restored);
}

Status prepare_replay(const ClusterConfig& config, const Layout& layout, int64_t now, bool api) {
  if (Status s = make_layout(layout); !s) return s;
  if (api) {
    if (Status s = prepare_certificates(config, layout, now); !s) return s;
  }
  if (Status s = write_bus_config(config, layout); !s) return s;
  return write_config(layout, config);
}

}  // namespace kubus::machine
