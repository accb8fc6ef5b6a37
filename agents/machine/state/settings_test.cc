#include "agents/machine/state/settings.h"

#include <gtest/gtest.h>

namespace kubus::machine {
namespace {

// The error of `up` with these options for a cluster with a node and the default settings; "" :
// none.
std::string error_of(const std::vector<std::string>& arguments) {
  Options declared;
  declare_settings(&declared);
  auto options = declared.parse(arguments);
  EXPECT_TRUE(options) << options.error().message;
  ClusterConfig config;
  config.node = "n1";
  ClusterConfig next = config;
  auto changed = apply_options(*options, &next);
  Status s = changed ? check_fixed_settings(*changed, config, next) : changed.error();
  return s ? "" : s.error().message;
}

TEST(FixedSettings, MayBeRepeated) {
  EXPECT_EQ(error_of({}), "");
  EXPECT_EQ(error_of({"--name", "default", "--node", "n1", "--pod-cidr", "10.244.0.0/16",
                      "--node-grace-seconds", "40", "--hollow", "0", "--stream-max-bytes", "0"}),
            "");
  EXPECT_EQ(error_of({"--api-port", "1", "--address", "192.0.2.1", "--keep-hours", "1"}), "")
      << "these can change";
}

TEST(FixedSettings, AChangeIsRejected) {
  EXPECT_EQ(error_of({"--pod-cidr", "10.9.0.0/16", "--no-node", "--name", "default"}),
            "`up` can't change --no-node, --pod-cidr of an existing cluster; create another one "
            "with --state DIR");
  for (const char* option :
       {"--name", "--node", "--listen", "--service-cidr", "--runtime-endpoint"})
    EXPECT_NE(error_of({option, "x"}).find(option), std::string::npos) << option;
  EXPECT_NE(error_of({"--network", "none"}).find("--network"), std::string::npos);
  EXPECT_EQ(error_of({"--network", "vxlan"}), "");
  for (const char* option : {"--hollow", "--node-grace-seconds", "--stream-max-bytes"})
    EXPECT_NE(error_of({option, "7"}).find(option), std::string::npos) << option;
  EXPECT_NE(error_of({"--stream-events"}).find("kubus stream enable"), std::string::npos);
}

TEST(Settings, RegistriesCannotEscapeFromTheirFiles) {
  EXPECT_EQ(
      error_of({"--registry-mirror", "*=http://10.0.0.5:5000/v2/cache", "--registry-http", "off"}),
      "");
  for (const char* mirror : {"docker.io", "../x=https://a", "a=ftp://b", "a=https://b/\"]",
                             "a=https://b:0", "a=https://u:p@b"})
    EXPECT_TRUE(error_of({"--registry-mirror", mirror}).starts_with("--registry-mirror takes"))
        << mirror;
  for (const char* name : {"..", "http://a", "a:70000", "a\nb", "*"})
    EXPECT_NE(error_of({"--registry-http", name}), "") << name;
  for (const char* ca : {"a", "a=/nonexistent", "a=/dev/null"})
    EXPECT_NE(error_of({"--registry-ca", ca}), "") << ca;
}

TEST(Settings, TheIngressAddressIsOneIpv4Address) {
  for (const char* good : {"10.0.0.101", "off"})
    EXPECT_EQ(error_of({"--ingress-address", good}), "") << good;
  for (const char* bad : {"x", "10.0.0.1/24", "fd00::1", "127.0.0.2", "224.0.0.1", "10.0.0.1\n}"})
    EXPECT_TRUE(error_of({"--ingress-address", bad}).starts_with("--ingress-address must")) << bad;
}

TEST(Settings, ProxiesAreNetworks) {
  for (const char* option : {"--ingress-proxy-protocol", "--ingress-trusted-proxies"}) {
    for (const char* good : {"10.0.0.0/8,2001:db8::/32", "off"})
      EXPECT_EQ(error_of({option, good}), "") << good;
    for (const char* bad : {"on", "10.0.0.0/33", "10.0.0.1-10.0.0.2", "10.0.0.0/8,"})
      EXPECT_NE(error_of({option, bad}).find("takes networks"), std::string::npos) << bad;
  }
}

TEST(Settings, TheDefaultCertificateHasANamespace) {
  for (const char* good : {"certs/example.com", "off"})
    EXPECT_EQ(error_of({"--ingress-default-certificate", good}), "") << good;
  for (const char* bad : {"a", "a/", "/b", "a/b/c", "A/b"})
    EXPECT_NE(error_of({"--ingress-default-certificate", bad}), "") << bad;
}

TEST(Settings, TheDashboardsUrlIsSafeInEveryMessage) {
  for (const char* url : {"https://k.example.com:8443/ui/", "http://10.0.0.1", "auto", "off"})
    EXPECT_EQ(error_of({"--dashboard-url", url}), "") << url;
  for (const char* url : {"k.example.com", "javascript:x", "https://a/|b>", "https://u:p@a"})
    EXPECT_NE(error_of({"--dashboard-url", url}), "") << url;
}

TEST(Settings, OnlyAnotherNetworkHoldsMorePodsThanTheRange) {
  ClusterConfig c;
  c.node = "n1";
  EXPECT_TRUE(node_arguments(c).empty()) << "earlier kubelets know none of these options";
  c.max_pods = 253;
  EXPECT_TRUE(check_settings(c));
  c.max_pods = 254;
  EXPECT_FALSE(check_settings(c));
  c.network = "none";
  EXPECT_TRUE(check_settings(c));
}

TEST(Settings, DroppedAndChangedTaintsNeedAnAdministrator) {
  ClusterConfig before, after;
  after.node = "n1";
  before.node_taints = {"a=1:NoSchedule,b=1:NoSchedule", "c:NoExecute"};
  after.node_taints = {"b=2:NoSchedule", "c:NoExecute", "d:NoExecute"};
  EXPECT_EQ(taint_commands(before, after),
            (std::vector<std::string>{"kubus taint node n1 a:NoSchedule-",
                                      "kubus taint node n1 --overwrite b=2:NoSchedule"}));
}

TEST(Settings, NamesPortsAndScopesHaveAForm) {
  for (const char* zone : {"local=10.0.0.1", "Consul.=10.0.0.1:8600", "a=fd00::53", "off"})
    EXPECT_EQ(error_of({"--dns-forward", zone}), "") << zone;
  for (const char* zone : {"a", "a=b", "=10.0.0.1", "a=10.0.0.1:0", "a b=10.0.0.1",
                           "cluster.local=10.0.0.1", "svc.Cluster.local.=10.0.0.1"})
    EXPECT_NE(error_of({"--dns-forward", zone}), "") << zone;
  EXPECT_NE(error_of({"--dns-host", "a=10.0.0.1:53"}), "");
  for (const char* range : {"80", "0-9", "9-8", "1-65536", "1-2-3"})
    EXPECT_NE(error_of({"--service-node-port-range", range}), "") << range;
  for (const char* scopes : {"openid email", "openid,,email"})
    EXPECT_NE(error_of({"--login-scopes", scopes}), "") << scopes;
}

TEST(Settings, AWrongValueIsNamed) {
  EXPECT_EQ(error_of({"--ingress", "yes"}), "--ingress must be on or off, not \"yes\"");
  for (const char* option :
       {"--keep-kind", "--load-balancer-range", "--cloud-provider", "--proxy-mode",
        "--ingress-trusted-proxies", "--dashboard-url", "--system-reserved", "--kube-reserved",
        "--node-label", "--node-taint", "--dns-host", "--dns-forward", "--service-node-port-range",
        "--login-secret-name", "--login-client-secret-file"})
    EXPECT_TRUE(error_of({option, "?"}).starts_with(option)) << option;
}

}  // namespace
}  // namespace kubus::machine
