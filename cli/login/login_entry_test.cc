#include "cli/login/login_entry.h"

#include <gmock/gmock.h>
#include <unistd.h>

#include <boost/json.hpp>
#include <filesystem>

#include "schemas/lib/codec/yaml.h"
#include "services/common/host/os/files.h"
#include "services/common/net/remote/kubeconfig.h"

namespace kubus::cli {
namespace {

using ::testing::HasSubstr;

constexpr char kOthers[] = R"(
current-context: old
preferences: {colors: true}
contexts: [{name: old, context: {cluster: old, user: old, namespace: "123"}}]
clusters: [{name: old, cluster: {server: "https://old", unknown: [1, "no"]}}]
users: [{name: old, user: {token: "0123"}}]
)";

class LoginEntryTest : public ::testing::Test {
 protected:
  LoginEntryTest() { std::filesystem::create_directories(dir); }
  ~LoginEntryTest() override { std::filesystem::remove_all(dir); }

  Status log_in(const std::vector<std::string>& files, const std::string& context = "new") {
    auto entry = find_login_entry(files, context, "https://new");
    if (!entry) return entry.error();
    if (entry->id.empty()) entry->id = "0000000000001e10";
    entry->authority_pem = "ca";
    return write_login_entry(*entry, "/bin/kubus", "");
  }

  std::string dir = ::testing::TempDir() + "login-" + std::to_string(::getpid()) + "/";
  std::string file = dir + "config";
};

TEST_F(LoginEntryTest, OtherEntriesALinkAndTheModeStay) {
  ASSERT_TRUE(write_file(dir + "real", kOthers, 0640));
  std::filesystem::create_symlink("real", file);
  ASSERT_TRUE(log_in({file}));
  ASSERT_TRUE(log_in({file}));
  boost::json::value after = codec::parse_yaml(read_or_empty(dir + "real"))->front().value;
  for (const char* list : {"contexts", "clusters", "users"}) after.at(list).as_array().pop_back();
  after.at("current-context") = "old";
  EXPECT_EQ(after, codec::parse_yaml(kOthers)->front().value);
  EXPECT_TRUE(std::filesystem::is_symlink(file));
  EXPECT_EQ(std::filesystem::status(file).permissions(), std::filesystem::perms(0640));
  EXPECT_TRUE(remote::read_context({file}, "")->is_kubus);
  auto again = find_login_entry({file}, "", "");
  ASSERT_TRUE(again) << again.error().message;
  EXPECT_EQ(again->id, "0000000000001e10");
  EXPECT_EQ(again->server, "https://new");
  EXPECT_EQ(again->authority_pem, "ca");
}

TEST_F(LoginEntryTest, NamesOfOthersAreRefusedInEveryFile) {
  ASSERT_TRUE(write_file(file, ""));
  ASSERT_TRUE(write_file(dir + "second", kOthers));
  EXPECT_THAT(log_in({file, dir + "second"}, "old").error().message, HasSubstr("another cluster"));
  EXPECT_THAT(find_login_entry({dir + "second"}, "", "").error().message, HasSubstr("\"old\""));
  ASSERT_TRUE(log_in({dir + "absent", file, dir + "second"}));
  EXPECT_EQ(read_or_empty(dir + "second"), kOthers);
  EXPECT_FALSE(find_login_entry({file}, "new", "https://hostile"));
}

TEST_F(LoginEntryTest, AFileThatCannotBeKeptWholeStaysUnchanged) {
  for (const char* text :
       {"a: [", "a: 1\n---\nb: 2", "a: 1\na: 2", "users: {}", "kind: Pod", "x"}) {
    ASSERT_TRUE(write_file(file, text));
    EXPECT_FALSE(log_in({file})) << text;
    EXPECT_EQ(read_or_empty(file), text);
  }
}

TEST_F(LoginEntryTest, ANewFileIsPrivateAndALockIsRespected) {
  ASSERT_TRUE(log_in({dir + "a/b"}));
  EXPECT_EQ(std::filesystem::status(dir + "a/b").permissions(), std::filesystem::perms(0600));
  ASSERT_TRUE(write_file(dir + "a/b.lock", ""));
  EXPECT_THAT(log_in({dir + "a/b"}).error().message, HasSubstr("b.lock"));
  EXPECT_TRUE(exists(dir + "a/b.lock"));
}

}  // namespace
}  // namespace kubus::cli
