#include "agents/machine/commands/cluster/guest_files.h"

#include <boost/algorithm/string/replace.hpp>

namespace kubus::machine::commands {
namespace {

// Paths in these two files are relative to their folder.
constexpr const char* kGuestBootstrap = R"(apiVersion: v1
kind: Config
clusters: [{name: kubus, cluster: {server: "@API@", certificate-authority: ca.crt}}]
users: [{name: guest, user: {token: "@TOKEN@"}}]
contexts: [{name: guest, context: {cluster: kubus, user: guest}}]
current-context: guest
)";

constexpr const char* kGuestKubelet = R"(apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
clusterDomain: cluster.local
clusterDNS: [@DNS@]
rotateCertificates: true
serverTLSBootstrap: true
authentication: {x509: {clientCAFile: ca.crt}, anonymous: {enabled: false}}
# With another mode, each user with a certificate of the cluster could run commands in all Pods here.
authorization: {mode: Webhook}
)";

constexpr const char* kGuestFlannel = R"({"Network": "@PODS@", "Backend": {"Type": "host-gw"}}
)";

// Each invitation has its own folder of certificates, because the kubelet would prefer an ended
// certificate to the new token.
constexpr const char* kLinuxGuestScript = R"(#!/bin/sh
# Runs a program of the guest node @NAME@. usage: run kubelet|kube-proxy|flanneld [OPTION...]
set -eu
files=/etc/kubus-guest
pki=/var/lib/kubelet/pki-@ID@
cni=/etc/cni/net.d/10-kubus-guest.conflist

await() { until [ -s "$1" ]; do sleep 1; done; }

# flanneld learns the range of this node's Pods.
configure_cni() {
  await /run/flannel/subnet.env
  . /run/flannel/subnet.env
  mkdir -p /etc/cni/net.d
  cat >$cni <<END
{"cniVersion": "0.4.0", "name": "cbr0", "plugins": [
  {"type": "bridge", "isDefaultGateway": true, "forceAddress": true, "hairpinMode": true,
   "mtu": $FLANNEL_MTU, "ipam": {"type": "host-local", "subnet": "${FLANNEL_SUBNET%.*}.0/24"}},
  {"type": "portmap", "capabilities": {"portMappings": true}}]}
END
}

case $1 in
kubelet)
  # A new invitation may bring another range, so no Pod must start in the old one.
  [ -d $pki ] || rm -f $cni
  mkdir -p $files/kubelet.d
  exec "$@" --hostname-override @NAME@ --node-ip @ADDRESS@ \
    --config $files/kubelet.yaml --config-dir $files/kubelet.d \
    --bootstrap-kubeconfig $files/bootstrap.yaml --kubeconfig $pki/kubeconfig --cert-dir $pki
  ;;
kube-proxy)
  await $pki/kubelet-client-current.pem
  exec "$@" --hostname-override @NAME@ --cluster-cidr @PODS@ --kubeconfig $pki/kubeconfig
  ;;
flanneld)
  await $pki/kubelet-client-current.pem
  [ -d /proc/sys/net/bridge ] || modprobe br_netfilter
  echo 1 >/proc/sys/net/ipv4/ip_forward
  rm -f /run/flannel/subnet.env
  configure_cni &
  export NODE_NAME=@NAME@
  exec "$@" --kube-subnet-mgr --kubeconfig-file $pki/kubeconfig \
    --net-config-path $files/net-conf.json --iface @ADDRESS@ --ip-masq
  ;;
esac
echo "unknown program $1" >&2
exit 2
)";

constexpr const char* kLinuxGuestUnit = R"([Unit]
Description=%i of a guest node of Kubus
Wants=network-online.target
After=network-online.target containerd.service
StartLimitIntervalSec=0

[Service]
ExecStart=/bin/sh /etc/kubus-guest/run %i
Restart=always
RestartSec=2

[Install]
WantedBy=multi-user.target
)";

constexpr const char* kWindowsGuestKubelet = R"(cgroupsPerQOS: false
enforceNodeAllocatable: []
containerRuntimeEndpoint: npipe:////./pipe/containerd-containerd
)";

constexpr const char* kWindowsGuestScript = R"(# Runs a program of the guest node @NAME@.
param([Parameter(Mandatory)][ValidateSet('kubelet', 'kube-proxy', 'flanneld')]$Program)
Get-Command $Program -ErrorAction Stop | Out-Null
$files = $PSScriptRoot
$pki = "$files/pki-@ID@"
$env:NODE_NAME = '@NAME@'
$env:KUBE_NETWORK = 'cbr0'

while ($Program -ne 'kubelet' -and -not (Test-Path "$pki/kubelet-client-current.pem")) {
  Start-Sleep 1
}
switch ($Program) {
  'kubelet' {
    New-Item -Force -ItemType Directory "$files/kubelet.d" | Out-Null
    kubelet --hostname-override $env:NODE_NAME --node-ip '@ADDRESS@' --resolv-conf= `
      --config "$files/kubelet.yaml" --config-dir "$files/kubelet.d" --cert-dir $pki `
      --bootstrap-kubeconfig "$files/bootstrap.yaml" --kubeconfig "$pki/kubeconfig"
  }
  'kube-proxy' {
    kube-proxy --hostname-override $env:NODE_NAME --proxy-mode kernelspace `
      --kubeconfig "$pki/kubeconfig"
  }
  'flanneld' {
    flanneld --kube-subnet-mgr --kubeconfig-file "$pki/kubeconfig" `
      --net-config-path "$files/net-conf.json" --iface '@ADDRESS@'
  }
}
exit $LASTEXITCODE
)";

// Packets within the cluster keep their source, and those for Services and for the node itself pass
// through the host.
constexpr const char* kWindowsGuestCni =
    R"({"cniVersion": "0.2.0", "name": "cbr0", "type": "flannel",
 "capabilities": {"dns": true, "portMappings": true},
 "delegate": {"type": "sdnbridge", "optionalFlags": {"forceBridgeGateway": true}, "AdditionalArgs": [
  {"Name": "EndpointPolicy", "Value": {"Type": "OutBoundNAT",
   "Settings": {"Exceptions": ["@PODS@", "@SERVICES@", "@ADDRESS@/32"]}}},
  {"Name": "EndpointPolicy", "Value": {"Type": "SDNROUTE",
   "Settings": {"DestinationPrefix": "@SERVICES@", "NeedEncap": true}}},
  {"Name": "EndpointPolicy", "Value": {"Type": "SDNROUTE",
   "Settings": {"DestinationPrefix": "@ADDRESS@/32", "NeedEncap": true}}}]}}
)";

}  // namespace

std::map<std::string, std::string> guest_files(const Invitation& invitation) {
  std::map<std::string, std::string> files{{"ca.crt", invitation.ca_pem},
                                           {"bootstrap.yaml", kGuestBootstrap},
                                           {"kubelet.yaml", kGuestKubelet},
                                           {"net-conf.json", kGuestFlannel}};
  if (invitation.for_windows) {
    files["kubelet.yaml"] += kWindowsGuestKubelet;
    files["run.ps1"] = kWindowsGuestScript;
    files["10-kubus-guest.conf"] = kWindowsGuestCni;
  } else {
    files["run"] = kLinuxGuestScript;
    files["kubus-guest@.service"] = kLinuxGuestUnit;
  }
  const std::map<std::string, std::string> values{
      {"@NAME@", invitation.name},      {"@ADDRESS@", invitation.address},
      {"@ID@", invitation.token.id},    {"@TOKEN@", invitation.token.text()},
      {"@API@", invitation.api_url},    {"@DNS@", invitation.dns_address},
      {"@PODS@", invitation.pod_range}, {"@SERVICES@", invitation.service_range}};
  for (auto& [name, text] : files) {
    for (const auto& [key, value] : values) boost::replace_all(text, key, value);
  }
  return files;
}

}  // namespace kubus::machine::commands
