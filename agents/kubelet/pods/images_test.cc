#include "agents/kubelet/pods/images.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "agents/kubelet/testing.h"
#include "schemas/lib/codec/scalars.h"

namespace kubus::kubelet {
namespace {

using testing::HasSubstr;

Object secret(const std::string& key, const std::string& base64) {
  return object_of("secrets",
                   R"({"metadata":{"name":"s"},"data":{")" + key + R"(":")" + base64 + R"("}})");
}

TEST(Images, NamesAreParsed) {
  struct Case {
    const char *name, *registry, *repository, *tag;
  };
  for (const Case& c : {Case{"web", "docker.io", "library/web", "latest"},
                        Case{"team/web:2", "docker.io", "team/web", "2"},
                        Case{"localhost/web", "localhost", "web", "latest"},
                        Case{"127.0.0.1:5000/a/b_c:v1.2", "127.0.0.1:5000", "a/b_c", "v1.2"},
                        Case{"kubus.local/web:1", "kubus.local", "web", "1"}}) {
    auto name = parse_image(c.name);
    ASSERT_TRUE(name) << c.name;
    EXPECT_EQ(name->registry, c.registry);
    EXPECT_EQ(name->repository, c.repository);
    EXPECT_EQ(name->tag, c.tag);
  }
  auto digest = parse_image("r.io/a@sha256:" + std::string(64, 'a'));
  ASSERT_TRUE(digest);
  EXPECT_EQ(digest->tag, "");
}

TEST(Images, MalformedNamesAreRejected) {
  for (const char* name : {"", "Web", "a//b", "/a", "a/", "a:", "a:b c", "a@sha256:xyz", "a b",
                           "a@", "-a", "r.io/A", "http://a/b"})
    EXPECT_FALSE(parse_image(name)) << name;
  EXPECT_FALSE(parse_image(std::string(300, 'a')));
}

TEST(Images, TheMostSpecificCredentialsComeFirst) {
  // {"auths":{"r.io":{"auth":"dTpw"},"https://r.io/team/":{"username":"t","password":"q"},
  //  "other.io":{"auth":"dTpw"},"*.io":{"identitytoken":"i"}}}
  Object s = secret(".dockerconfigjson",
                    "eyJhdXRocyI6eyJyLmlvIjp7ImF1dGgiOiJkVHB3In0sImh0dHBzOi8vci5pby90ZWFtLyI6eyJ1"
                    "c2VybmFtZSI6InQiLCJwYXNzd29yZCI6InEifSwib3RoZXIuaW8iOnsiYXV0aCI6ImRUcHcifSwi"
                    "Ki5pbyI6eyJpZGVudGl0eXRva2VuIjoiaSJ9fX0=");
  auto found = credentials_for(*parse_image("r.io/team/web:1"), {s});
  ASSERT_EQ(found.size(), 3u);
  EXPECT_EQ(found[0].user, "t");
  EXPECT_EQ(found[0].password, "q");
  EXPECT_EQ(found[1].user + ":" + found[1].password, "u:p");
  EXPECT_EQ(found[2].identity_token, "i");
  EXPECT_EQ(credentials_for(*parse_image("r.io/teams/web:1"), {s}).size(), 2u);
  EXPECT_EQ(credentials_for(*parse_image("a.r.io/web"), {s}).size(), 0u);
}

TEST(Images, TheOlderFormatAndItsNameForDockerHub) {
  // {"https://index.docker.io/v1/":{"auth":"dTpw"}}
  Object s =
      secret(".dockercfg", "eyJodHRwczovL2luZGV4LmRvY2tlci5pby92MS8iOnsiYXV0aCI6ImRUcHcifX0=");
  EXPECT_EQ(credentials_for(*parse_image("web"), {s}).size(), 1u);
  EXPECT_EQ(credentials_for(*parse_image("r.io/web"), {s}).size(), 0u);
}

TEST(Images, MalformedSecretsAreSkipped) {
  for (const char* text :
       {"", "bm8gSlNPTg==", "W10=", "eyJhdXRocyI6W119", "eyJhdXRocyI6eyJyLmlvIjo3fX0="})
    EXPECT_TRUE(
        credentials_for(*parse_image("r.io/web"), {secret(".dockerconfigjson", text)}).empty());
}

TEST(Images, MirrorsGetTheirOwnCredentialsFirst) {
  std::string of_pod = R"({"auths":{"docker.io":{"username":"pod-hub"},
      "m.io/hub":{"username":"pod-mirror"},"m.io/other":{"username":"no"}}})";
  std::vector<Object> secrets{secret(".dockerconfigjson", codec::base64(as_bytes(of_pod)))};
  auto order = [&](const char* image, const std::string& of_node) {
    std::vector<std::string> out;
    for (const Credentials& c :
         credentials_to_try(*parse_image(image), secrets, of_node,
                            {"docker.io=https://m.io/v2/hub", "*=http://all:5000"}))
      out.push_back(c.user + " " + c.server);
    return out;
  };
  std::string of_node =
      R"({"auths":{"m.io":{"username":"node-mirror"},"all:5000":{"username":"node-all"},
      "https://index.docker.io/v1/":{"username":"node-hub"}}})";
  EXPECT_THAT(order("web", of_node),
              testing::ElementsAre("pod-mirror https://m.io", "node-mirror https://m.io",
                                   "pod-hub ", "node-hub https://registry-1.docker.io"));
  EXPECT_THAT(order("r.io/web", of_node), testing::ElementsAre("node-all https://all:5000", " "));
  EXPECT_THAT(order("r.io/web", "no JSON"), testing::ElementsAre(" "));
}

TEST(Images, FailuresNameTheRemedy) {
  EXPECT_THAT(pull_failure("i", "401 Unauthorized", 0, {}, true), HasSubstr("none of the Pod's"));
  EXPECT_THAT(pull_failure("i", "401 Unauthorized", 0, {}), HasSubstr("imagePullSecrets"));
  EXPECT_THAT(pull_failure("i", "401 Unauthorized", 1, {}), HasSubstr("rejected the credentials"));
  EXPECT_THAT(pull_failure("i", "x: not found", 0, {}), HasSubstr("name and tag"));
  EXPECT_THAT(pull_failure("i", "dial tcp: refused", 0, {"s"}),
              testing::AllOf(HasSubstr("can't reach"), HasSubstr("\"s\" doesn't exist")));
  for (const char* words : {"r.example/web:20260401: not found", "r.example/denied:1: not found"})
    EXPECT_THAT(pull_failure("i", words, 0, {}), testing::EndsWith("check its name and tag"));
  EXPECT_THAT(pull_failure("i", "failed to authorize: dial tcp 10.0.0.1:4010: i/o timeout", 0, {}),
              testing::EndsWith("can't reach the registry"));
  EXPECT_THAT(pull_failure("i", "tls: x509: unknown authority", 0, {}), HasSubstr("--registry-ca"));
  const std::vector<std::string> mirrors = {"docker.io=https://m.io"};
  EXPECT_THAT(pull_failure("i", "not found", 1, {}, true, mirrors), HasSubstr("its mirror"));
  EXPECT_THAT(pull_failure("i", "not found", 0, {}, false, mirrors), HasSubstr("imagePullSecrets"));
  EXPECT_THAT(pull_failure("r.io/i", "not found", 1, {}, true, mirrors), testing::EndsWith("tag"));
  EXPECT_EQ(pull_failure("i", "odd", 0, {}), "image \"i\" can't be pulled: odd");
}

}  // namespace
}  // namespace kubus::kubelet
