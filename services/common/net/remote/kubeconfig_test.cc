#include "services/common/net/remote/kubeconfig.h"

#include <gmock/gmock.h>
#include <unistd.h>

#include <filesystem>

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
  EXPECT_THAT(error_of(server, "exec: {command: login}"), HasSubstr("\"exec\", which kubus"));
  EXPECT_THAT(error_of(server, R"(token: "a\r\nX: b")"), HasSubstr("control characters"));
  EXPECT_THAT(error_of(server, "client-key-data: '*'"), HasSubstr("client-key-data isn't base64"));
  EXPECT_THAT(error_of(server, "client-key-data: YQ=="), HasSubstr("needed together"));
  EXPECT_THAT(error_of(server, "tokenFile: absent"), HasSubstr("tokenFile: "));
  EXPECT_THAT(error_of(server + ", proxy-url: p", ""), HasSubstr("proxy-url"));
  for (std::string url : {"http://k", "https://", "https://k:70000", "https://k:x", "https://a@k"})
    EXPECT_THAT(error_of("server: '" + url + "'", ""), HasSubstr("server must be")) << url;
}

}  // namespace
}  // namespace kubus::remote
