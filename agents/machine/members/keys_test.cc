#include "agents/machine/members/keys.h"

#include <gtest/gtest.h>

#include <filesystem>

#include "services/common/host/os/files.h"

namespace kubus::machine {
namespace {

// The last is the newest.
secrets::KeyRing ring_of(std::initializer_list<uint8_t> keys) {
  secrets::KeyRing out;
  for (uint8_t key : keys) out.add_newest(secrets::key_of({key}, ""));
  return out;
}

class AcceptKeys : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(make_directories(layout_.pki("")));
    ASSERT_TRUE(write_file(layout_.pki("secrets.keys"), ring_of({1, 2}).render()));
  }
  void TearDown() override { std::filesystem::remove_all(layout_.dir); }

  Status receive(const std::string& text, const secrets::KeyRing& replaces) {
    return accept_keys(layout_, *decode_key_file(encode(KeyFile{text, key_ids(replaces)})));
  }
  std::vector<uint64_t> present() { return key_ids(*read_keys(layout_)); }

  Layout layout_{testing::TempDir() + "keys-" + std::to_string(::getpid())};
};

TEST_F(AcceptKeys, TakesFurtherKeysAfterAMissedRotation) {
  EXPECT_TRUE(receive(ring_of({1, 2, 3, 4}).render(), ring_of({1, 2, 3})));
  EXPECT_EQ(present(), key_ids(ring_of({1, 2, 3, 4})));
}

TEST_F(AcceptKeys, DropsOnlyKeysThatTheSenderExpects) {
  EXPECT_FALSE(receive(ring_of({1, 3}).render(), ring_of({1})));
  EXPECT_EQ(present(), key_ids(ring_of({3, 1, 2})));
  EXPECT_TRUE(receive(ring_of({2}).render(), ring_of({3, 1, 2})));
  EXPECT_EQ(present(), key_ids(ring_of({2})));
}

TEST_F(AcceptKeys, RejectsEmptyAndMalformedFiles) {
  EXPECT_FALSE(receive("", ring_of({1, 2})));
  EXPECT_FALSE(receive("no keys", ring_of({1, 2})));
  EXPECT_FALSE(decode_key_file(as_bytes("no message")));
  EXPECT_EQ(present(), key_ids(ring_of({1, 2})));
}

}  // namespace
}  // namespace kubus::machine
