// The files of a cluster's state directory.
#pragma once

#include <string>

namespace kubus::machine {

struct Layout {
  std::string dir;  // absolute

  std::string config() const { return dir + "/config.json"; }
  std::string kubeconfig() const { return dir + "/kubeconfig"; }
  std::string pki(const std::string& name) const { return dir + "/pki/" + name; }
  std::string credentials(const std::string& actor) const {
    constexpr size_t kMaxStem = 200;  // a node's name can be longer than a file's
    return dir + "/credentials/" + actor.substr(0, kMaxStem) + ".json";
  }
  std::string revocations() const { return pki("revoked.json"); }
  std::string bus_config() const { return dir + "/bus/nats-server.conf"; }
  std::string bus_users() const { return dir + "/bus/users.json"; }
  // Of the bus server for other machines, and the machines that joined.
  std::string nodes_bus_config() const { return dir + "/bus/nodes.conf"; }
  std::string bus_nodes() const { return dir + "/bus/nodes.json"; }
  std::string jetstream() const { return dir + "/bus/stream"; }
  // Of the server of Queues.
  std::string queues() const { return dir + "/queues"; }
  std::string queues_config() const { return queues() + "/nats-server.conf"; }
  std::string backup_schedule() const { return dir + "/backups.json"; }
  std::string last_backup() const { return dir + "/run/last-backup.json"; }
  std::string store() const { return dir + "/store"; }
  // The settings from a backup, between `restore` and the next `up`.
  std::string restored_settings() const { return store() + "/settings.json"; }
  std::string kubelet() const { return dir + "/kubelet"; }
  std::string proxy() const { return dir + "/proxy"; }
  std::string dns() const { return dir + "/dns"; }
  std::string ingress() const { return dir + "/ingress"; }
  std::string network() const { return dir + "/network"; }
  std::string containerd() const { return dir + "/containerd"; }
  std::string logs() const { return dir + "/logs"; }
  std::string run() const { return dir + "/run"; }
  std::string lock() const { return dir + "/run/lock"; }
  std::string pid() const { return dir + "/run/supervisor.pid"; }
  std::string status() const { return dir + "/run/status.json"; }
  // Tells this cluster's bridge and nftables table from those of other clusters on this machine.
  std::string id() const;
  // The network interface with the address of the cluster's DNS.
  std::string dns_interface() const { return "dns-" + id(); }
  // The VXLAN interface to other machines.
  std::string vxlan_interface() const { return "vx-" + id(); }
  std::string wireguard_interface() const { return "wg-" + id(); }
};

// `state` as given on the command line ("": $KUBUS_STATE, else ~/.kubus/default), as an absolute
// path without symbolic links.
Layout layout_of(const std::string& state);

}  // namespace kubus::machine
