#include "services/common/net/remote/kubeconfig.h"

#include <gmock/gmock.h>
#include <unistd.h>

#include <boost/json.hpp>
#include <filesystem>

#include "schemas/lib/base/json_fields.h"
#include "services/common/host/os/files.h"
#include "services/common/host/pki/pki.h"

namespace kubus::remote {
namespace {

using ::testing::HasSubstr;

class KubeconfigTest : public ::testing::Test {
 protected:
  KubeconfigTest() { std::filesystem::create_directories(dir); }
  ~KubeconfigTest() override { std::filesystem::remove_all(dir); }

  std::string file(const std::string& name, const std::string& text) {
    EXPECT_TRUE(write_in_place(dir + name, text));
    return dir + name;
  }

  Result<Context> context(const std::string& cluster, const std::string& user) {
    std::string text = "current-context: c\ncontexts: [{name: c, context: {cluster: k, user: u}}]";
    text.append("\nclusters: [{name: k, cluster: {").append(cluster).append("}}]");
    text.append("\nusers: [{name: u, user: {").append(user).append("}}]\n");
    return read_context({file("config", text)}, "");
  }

  std::string error_of(const std::string& cluster, const std::string& user) {
    auto read = context(cluster, user);
    if (!read) return read.error().message;
    auto target = target_of(*read);
    return target ? "" : target.error().message;
  }

  // The plugin notes each run in the file "runs", and prints the file "answer".
  Context with_plugin(const std::string& answer, const std::string& more = "",
                      const std::string& cluster = "") {
    file("answer", answer);
    EXPECT_TRUE(write_file(dir + "plugin", R"(#!/bin/sh
cd "${0%/*}"
echo "$* $A" >>runs
echo "$KUBERNETES_EXEC_INFO" >info
cat answer
exit ${CODE:-0})",
                           0700));
    return *context("server: 'https://k'" + cluster, "exec: {command: ./plugin" + more + "}");
  }

  std::string dir = ::testing::TempDir() + "kubeconfig-" + std::to_string(::getpid()) + "/";
};

TEST_F(KubeconfigTest, OtherServersCountOnlyIfTheServerIsOneOfThem) {
  std::string list = "extensions: [{name: kubus, extension: {servers: [a, b, 7]}}], server: ";
  EXPECT_EQ(context(list + "b", "")->other_servers, std::vector<std::string>{"a"});
  EXPECT_TRUE(context(list + "tunnel", "")->other_servers.empty());
  EXPECT_EQ(context_names({dir + "missing", dir + "config"}), std::vector<std::string>{"c"});
}

TEST_F(KubeconfigTest, TheFirstFileThatDefinesANameWins) {
  std::string a = file("a", "contexts: [{name: x, context: {cluster: k, user: u, namespace: s}}]");
  std::string b = file("b", R"(
current-context: x
contexts: [{name: x, context: {}}, {name: other, context: {cluster: k, user: u}}]
clusters: [{name: k, cluster: {server: "https://k", extensions: [{name: kubus}]}}]
users: [{name: u, user: {token: t}}])");
  auto files = kubeconfig_files(a + "::" + dir + "absent:" + file("empty", "") + ":" + b);
  auto current = read_context(files, "");
  ASSERT_TRUE(current) << current.error().message;
  EXPECT_EQ(current->ns, "s");
  EXPECT_TRUE(current->is_kubus);
  EXPECT_EQ(read_context(files, "other")->ns, "");
  EXPECT_THAT(read_context(files, "z").error().message,
              HasSubstr("no context \"z\"; it has other, x"));
}

TEST_F(KubeconfigTest, AClusterIsKnownByItsAuthority) {
  file("ca.crt", pki::make_authority("kubus-home", 1'800'000'000)->certificate_pem);
  EXPECT_TRUE(context("certificate-authority: ca.crt", "")->is_kubus);
  file("ca.crt", pki::make_authority("kubernetes", 1'800'000'000)->certificate_pem);
  EXPECT_FALSE(context("certificate-authority: ca.crt", "")->is_kubus);
}

TEST_F(KubeconfigTest, ServersAndCredentialsBecomeATarget) {
  file("token", "secret\n");
  auto target = target_of(
      *context("server: 'https://[::1]:6443/k8s/'", "tokenFile: token, as: bob, as-groups: [g]"));
  ASSERT_TRUE(target) << target.error().message;
  EXPECT_EQ(target->host, "::1");
  EXPECT_EQ(target->port, "6443");
  EXPECT_EQ(target->path, "/k8s/kubus/bus");
  EXPECT_TRUE(target->verifies);
  EXPECT_EQ(target->headers, (http::Headers{{"Authorization", "Bearer secret"},
                                            {"Impersonate-User", "bob"},
                                            {"Impersonate-Group", "g"}}));
  EXPECT_EQ(target_of(*context("server: 'https://k'", ""))->port, "443");
}

TEST_F(KubeconfigTest, ErrorsNameTheField) {
  std::string server = "server: 'https://k'";
  EXPECT_THAT(error_of(server, "auth-provider: {name: oidc}"),
              HasSubstr("\"auth-provider\", which kubus"));
  EXPECT_THAT(error_of(server, R"(token: "a\r\nX: b")"), HasSubstr("control characters"));
  EXPECT_THAT(error_of(server, "client-key-data: '*'"), HasSubstr("client-key-data isn't base64"));
  EXPECT_THAT(error_of(server, "client-key-data: YQ=="), HasSubstr("needed together"));
  EXPECT_THAT(error_of(server, "tokenFile: absent"), HasSubstr("tokenFile: "));
  EXPECT_THAT(error_of(server + ", proxy-url: p", ""), HasSubstr("proxy-url"));
  for (std::string url : {"http://k", "https://", "https://k:70000", "https://k:x", "https://a@k"})
    EXPECT_THAT(error_of("server: '" + url + "'", ""), HasSubstr("server must be")) << url;
}

TEST_F(KubeconfigTest, APluginGetsItsArgumentsAndTheCluster) {
  Context c = with_plugin(
      R"({"apiVersion": "client.authentication.k8s.io/v1", "status": {"token": "t"}})",
      ", apiVersion: client.authentication.k8s.io/v1, interactiveMode: Never, args: [a, 7], "
      "env: [{name: A, value: b}], provideClusterInfo: true",
      ", tls-server-name: m, extensions: [{name: client.authentication.k8s.io/exec, extension: "
      "{audience: x}}]");
  EXPECT_TRUE(target_of(c)->headers.empty());
  EXPECT_FALSE(exists(dir + "runs"));
  EXPECT_EQ(authenticated_target_of(c, 0)->headers, (http::Headers{{"Authorization", "Bearer t"}}));
  EXPECT_EQ(read_or_empty(dir + "runs"), "a 7 b\n");
  EXPECT_EQ(boost::json::parse(read_or_empty(dir + "info")), boost::json::parse(R"({
    "apiVersion": "client.authentication.k8s.io/v1", "kind": "ExecCredential",
    "spec": {"interactive": false, "cluster": {"server": "https://k", "tls-server-name": "m",
                                               "config": {"audience": "x"}}}})"));
}

TEST_F(KubeconfigTest, APluginRunsAgainAtExpiryAndAfterARefusal) {
  Context c =
      with_plugin(R"({"status": {"token": "t", "expirationTimestamp": "1970-01-01T00:01:00Z"}})");
  auto runs_at = [&](int64_t now) {
    EXPECT_TRUE(authenticated_target_of(Context(c), now));
    return read_lines(dir + "runs").size();
  };
  EXPECT_EQ(runs_at(0), 1u);
  EXPECT_EQ(runs_at(59), 1u);
  c.plugin->drop();
  EXPECT_EQ(runs_at(59), 2u);
  EXPECT_EQ(runs_at(60), 3u);
  EXPECT_FALSE(
      object_in(boost::json::parse(read_or_empty(dir + "info")), "spec").contains("cluster"));
}

TEST_F(KubeconfigTest, APluginsCertificateCountsUntilItsEnd) {
  pki::KeyPair pair = *pki::make_authority("ann", 1'800'000'000);
  boost::json::object status{{"clientCertificateData", pair.certificate_pem},
                             {"clientKeyData", pair.key_pem}};
  Context c = with_plugin(boost::json::serialize(boost::json::object{{"status", status}}));
  EXPECT_EQ(authenticated_target_of(c, 0)->key_pem, pair.key_pem);
  EXPECT_TRUE(c.plugin->has_credentials(1'800'000'000));
  EXPECT_FALSE(c.plugin->has_credentials(pki::end_of(pair.certificate_pem)));
}

TEST_F(KubeconfigTest, FailuresOfAPluginNameTheCause) {
  auto failure = [&](const std::string& answer, const std::string& more = "") {
    return authenticated_target_of(with_plugin(answer, more), 0).error();
  };
  EXPECT_THAT(failure("secret").message, HasSubstr("printed no ExecCredential"));
  EXPECT_THAT(failure(R"({"status": {}})").message, HasSubstr("no token and no certificate"));
  EXPECT_THAT(failure(R"({"status": {"clientKeyData": "k"}})").message, HasSubstr("only one of"));
  EXPECT_THAT(failure(R"({"status": {"token": "a\r\nX: b"}})").message, HasSubstr("control"));
  EXPECT_THAT(failure(R"({"apiVersion": "v2", "status": {}})").message, HasSubstr("v2 instead"));
  EXPECT_THAT(failure("", ", apiVersion: v2").message, HasSubstr("unknown apiVersion"));
  EXPECT_THAT(failure("", ", interactiveMode: Often").message, HasSubstr("interactiveMode"));
  EXPECT_EQ(failure("", ", env: [{name: CODE, value: '1'}]").code, Code::kUnauthorized);
  EXPECT_EQ(failure("", ", env: [{name: CODE, value: '75'}]").code, Code::kUnavailable);
  auto absent = context("server: 'https://k'", "exec: {command: ./absent, installHint: Get it}");
  EXPECT_THAT(authenticated_target_of(*absent, 0).error().message, HasSubstr("\n  Get it"));
  EXPECT_EQ(context("server: 'https://k'", "token: t, exec: {command: x}")->plugin, nullptr);
}

}  // namespace
}  // namespace kubus::remote
