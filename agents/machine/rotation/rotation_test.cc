#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <openssl/pem.h>
#include <openssl/x509.h>
#include <stdlib.h>

#include <algorithm>
#include <filesystem>

#include "agents/machine/rotation/exchange.h"
#include "agents/machine/rotation/steps.h"
#include "agents/machine/setup/certificates.h"
#include "agents/machine/setup/signing_keys.h"
#include "agents/machine/state/control_plane.h"
#include "agents/machine/state/known_nodes.h"
#include "bus/machine_subjects.h"
#include "bus/sim/world.h"
#include "schemas/lib/token/token.h"
#include "services/common/host/os/files.h"
#include "services/common/host/pki/bundles.h"

namespace kubus::machine {
namespace {

namespace fs = std::filesystem;
using enum RotationPhase;
using testing::HasSubstr;

constexpr int64_t kNow = 1'700'000'000;
constexpr RotationPhase kAllPhases[] = {kTrusted, kSigning, kOverlap, kDropped, kNone};

// Whether a client with these CAs accepts the chain.
bool accepts(const std::string& cas, const std::string& chain) {
  auto parse = [](const std::string& pem) {
    std::unique_ptr<BIO, decltype(&BIO_free)> bio(BIO_new_mem_buf(pem.c_str(), -1), BIO_free);
    return PEM_read_bio_X509(bio.get(), nullptr, nullptr, nullptr);
  };
  X509_STORE* store = X509_STORE_new();
  for (const std::string& ca : pki::blocks_of(cas)) {
    X509* one = parse(ca);
    X509_STORE_add_cert(store, one);
    X509_free(one);
  }
  STACK_OF(X509)* sent = sk_X509_new_null();
  for (const std::string& block : pki::blocks_of(chain)) sk_X509_push(sent, parse(block));
  X509_STORE_CTX* check = X509_STORE_CTX_new();
  X509_STORE_CTX_init(check, store, sk_X509_value(sent, 0), sent);
  X509_STORE_CTX_set_flags(check, X509_V_FLAG_NO_CHECK_TIME);
  bool valid = X509_verify_cert(check) == 1;
  X509_STORE_CTX_free(check);
  sk_X509_pop_free(sent, X509_free);
  X509_STORE_free(store);
  return valid;
}

struct KeyedMachine {
  // With the keys of `first`, if that is set.
  explicit KeyedMachine(const KeyedMachine* first = nullptr) {
    std::string pattern = testing::TempDir() + "rotation-XXXXXX";
    layout.dir = ::mkdtemp(pattern.data());
    config.address = "192.0.2.7";
    EXPECT_TRUE(make_directories(layout.pki("")));
    if (first != nullptr) fs::copy(first->layout.pki(""), layout.pki(""));
    EXPECT_TRUE(start());
  }
  KeyedMachine(const KeyedMachine&) = delete;
  ~KeyedMachine() { fs::remove_all(layout.dir); }

  Status start() const { return prepare_certificates(config, layout, kNow); }
  std::string file(const std::string& name) const { return read_or_empty(layout.pki(name)); }
  void remove(const std::string& name) const { fs::remove(layout.pki(name)); }
  Status enter(Rotation rotation, RotationPhase phase) const {
    rotation.phase = phase;
    return advance_rotation(config, layout, rotation, kNow);
  }
  void replace(const SigningKey& key) const {
    Rotation rotation = *create_rotation(layout, key, kNow);
    for (RotationPhase phase : kAllPhases) ASSERT_TRUE(enter(rotation, phase));
  }
  void become_member(const std::string& name, const std::string& password) const {
    ASSERT_TRUE(make_directories(PlaneFiles(layout).dir));
    ASSERT_TRUE(write_control_plane(
        layout, {.member = name, .route_port = 4226, .peer_password = password}));
    ASSERT_TRUE(write_config(layout, config));
    ASSERT_TRUE(start());
  }
  std::string token() const {
    return *token::Signer::from_pem(file("sa.key"))->sign({{"exp", kNow + 1}});
  }
  bool accepts_token(const std::string& text) const {
    return token::Verifier::from_pem(file("sa.pub"))->verify(text, kNow).ok();
  }

  Layout layout;
  ClusterConfig config;
};

void expect_trust(const KeyedMachine& verifier, const KeyedMachine& other) {
  for (const char* name : {"gateway.crt", "node.crt", "admin.crt"})
    EXPECT_TRUE(accepts(verifier.file("ca.crt"), other.file(name))) << name;
  EXPECT_TRUE(accepts(verifier.file("front-proxy-ca.crt"), other.file("front-proxy.crt")));
  EXPECT_TRUE(verifier.accepts_token(other.token()));
}

TEST(Rotations, MachinesThatAreOnePhaseApartAcceptEachOther) {
  for (const SigningKey* key : kSigningKeys) {
    KeyedMachine a, b(&a);
    Rotation rotation = *create_rotation(a.layout, *key, kNow);
    for (RotationPhase phase : kAllPhases) {
      SCOPED_TRACE(std::string(key->word) + " " + std::to_string(static_cast<int>(phase)));
      ASSERT_TRUE(a.enter(rotation, phase));
      expect_trust(a, b);
      expect_trust(b, a);
      EXPECT_THAT(account_keys_of(b.layout), testing::Contains(account_keys_of(a.layout).front()));
      ASSERT_TRUE(b.enter(phase == kTrusted ? rotation : rotation.without_secrets(), phase));
    }
    EXPECT_EQ(b.file(key->private_file), rotation.new_key);
    EXPECT_TRUE(open_rotations(b.layout).empty());
  }
}

TEST(Rotations, WhatKnowsOnlyTheOldKeysWorksUntilTheDrop) {
  KeyedMachine a, old(&a);
  std::vector<Rotation> both;
  both.reserve(kSigningKeys.size());
  for (const SigningKey* key : kSigningKeys) both.push_back(*create_rotation(a.layout, *key, kNow));
  for (RotationPhase phase : kAllPhases) {
    for (const Rotation& rotation : both) ASSERT_TRUE(a.enter(rotation, phase));
    bool works = phase != kDropped && phase != kNone;
    EXPECT_EQ(accepts(old.file("ca.crt"), a.file("gateway.crt")), works);
    EXPECT_EQ(accepts(old.file("ca.crt"), a.file("node.crt")), works);
    EXPECT_EQ(accepts(old.file("ca.crt"), a.file("guest-client.crt")), works);
    EXPECT_EQ(accepts(old.file("front-proxy-ca.crt"), a.file("front-proxy.crt")), works);
    EXPECT_EQ(accepts(a.file("ca.crt"), old.file("admin.crt")), works);
    EXPECT_EQ(accepts(a.file("front-proxy-ca.crt"), old.file("front-proxy.crt")), works);
    EXPECT_EQ(a.accepts_token(old.token()), works);
    EXPECT_EQ(std::ranges::count(account_keys_of(a.layout), old.file("sa.key")), works ? 1 : 0);
  }
  for (const char* name : {"gateway.key", "node.key", "admin.key", "front-proxy.key"})
    EXPECT_NE(a.file(name), old.file(name)) << name << " may have leaked with the others";
}

// A crash leaves the new record, and each other file old or new.
TEST(Rotations, AStartCompletesAnInterruptedStep) {
  for (const SigningKey* key : kSigningKeys) {
    KeyedMachine a;
    Rotation rotation = *create_rotation(a.layout, *key, kNow);
    for (RotationPhase phase : {kTrusted, kSigning, kOverlap, kDropped}) {
      KeyedMachine crashed(&a);
      ASSERT_TRUE(a.enter(rotation, phase));
      std::vector<std::string> written{key->record_file};
      for (const char* next : {key->private_file, key->public_file, "gateway.key", "gateway.crt",
                               "front-proxy-ca.crt", "front-proxy.key", "front-proxy.crt"}) {
        KeyedMachine started(&crashed);
        for (const std::string& name : written)
          ASSERT_TRUE(write_file(started.layout.pki(name), a.file(name)));
        ASSERT_TRUE(started.start());
        for (const char* name : {"ca.key", "ca.crt", "sa.key", "sa.pub"})
          EXPECT_EQ(started.file(name), a.file(name)) << name;
        for (std::string name : {"gateway", "front-proxy"})
          EXPECT_EQ(pki::key_hash(started.file(name + ".key")),
                    pki::key_hash(started.file(name + ".crt")));
        expect_trust(a, started);
        written.emplace_back(next);
      }
    }
  }
}

TEST(Rotations, StepsCanBeRepeatedButNotSkippedOrMixed) {
  KeyedMachine a, foreign;
  Rotation first = *create_rotation(a.layout, kAuthority, kNow);
  Rotation second = *create_rotation(a.layout, kAuthority, kNow);
  EXPECT_FALSE(foreign.enter(first, kTrusted));
  EXPECT_FALSE(a.enter(first, kSigning));
  EXPECT_FALSE(a.enter(first.without_secrets(), kTrusted));
  ASSERT_TRUE(a.enter(first, kTrusted));
  EXPECT_FALSE(a.enter(first, kDropped));
  EXPECT_FALSE(a.enter(first, kNone));
  ASSERT_TRUE(a.enter(second, kTrusted)) << "nothing was signed with the first";
  EXPECT_FALSE(a.enter(first, kSigning));
  ASSERT_TRUE(a.enter(second, kSigning));
  EXPECT_FALSE(a.enter(first, kTrusted));
  std::string gateway = a.file("gateway.crt");
  ASSERT_TRUE(a.enter(second, kTrusted));
  EXPECT_EQ(a.file("gateway.crt"), gateway);
  for (RotationPhase phase : {kOverlap, kDropped, kNone, kTrusted, kSigning})
    ASSERT_TRUE(a.enter(second, phase));
  EXPECT_EQ(a.file("ca.crt"), second.new_public) << "a late order doesn't bring the old CA back";
}

TEST(Rotations, TheCaCanStillBeRenewedAndReplacedByHand) {
  KeyedMachine a;
  a.replace(kAuthority);
  std::string admin = a.file("admin.crt");
  a.remove("ca.crt");
  ASSERT_TRUE(a.start());
  EXPECT_TRUE(accepts(a.file("ca.crt"), admin));
  a.remove("ca.crt"), a.remove("ca.key");
  ASSERT_TRUE(a.start());
  EXPECT_FALSE(accepts(a.file("ca.crt"), admin));
  expect_trust(a, a);
}

TEST(Rotations, AStartRefusesACaOfItsOwnBesideOtherMachines) {
  KeyedMachine first, other;
  const std::vector<std::vector<std::string>> changes{
      {"ca.key"},
      {"ca.key", "ca.crt"},
      {"ca.key", "-ca.crt"},
      {"-ca.key", "-ca.crt"},
      {"ca.key", "ca.crt", "-node.crt", "-admin.crt", "-gateway.crt"}};
  for (const auto& change : changes) {
    KeyedMachine a(&first);
    ASSERT_TRUE(make_directories(a.layout.dir + "/bus"));
    ASSERT_TRUE(write_known_nodes(a.layout, {{"n", "hash"}}));
    for (const std::string& name : change) {
      if (name[0] == '-') a.remove(name.substr(1));
      ASSERT_TRUE(name[0] == '-' || write_file(a.layout.pki(name), other.file(name)));
    }
    std::string before = a.file("ca.crt") + a.file("ca.key") + a.file("gateway.crt");
    Status s = a.start();
    ASSERT_FALSE(s) << testing::PrintToString(change);
    EXPECT_THAT(s.error().message, HasSubstr("`kubus rotate ca`"));
    EXPECT_EQ(a.file("ca.crt") + a.file("ca.key") + a.file("gateway.crt"), before);
  }
  first.become_member("a", "password");
  first.remove("ca.crt");
  EXPECT_TRUE(first.start()) << "a renewal keeps the key";
  first.remove("sa.key");
  EXPECT_THAT(first.start().error().message, HasSubstr("`kubus rotate service-account-key`"));
}

class RotationExchange : public testing::Test {
 protected:
  RotationExchange() {
    a_.become_member("a", "password");
    b_.emplace(&a_);
    b_->become_member("b", "password");
    for (const bus::Subject& subject :
         {bus::rotation_requests(subjects_), bus::rotation_answers(subjects_)}) {
      listeners_.push_back(
          world_.add_host(subject.str())
              .ports()
              .bus.subscribe(bus::Pattern::given(subject.str()), [this](const bus::Message& m) {
                heard_ += as_text(m.payload.view());
              }));
    }
    start_keeper();
  }
  void start_keeper() {
    keeper_.emplace(host_.ports(), cluster_, b_->layout, [] {});
  }
  std::unique_ptr<KeyExchange> order(const KeyedMachine& from) {
    return *KeyExchange::start(sender_.ports(), cluster_, from.layout, {"b"}, rotation_);
  }
  bool is_answered(const KeyExchange& exchange) {
    return world_.run_until([&] { return exchange.missing().empty(); }, std::chrono::seconds(20));
  }

  ClusterName cluster_{"c"};
  bus::Subjects subjects_{cluster_};
  bus::sim::World world_{1};
  bus::sim::Host &host_ = world_.add_host("b"), &sender_ = world_.add_host("a");
  KeyedMachine a_;
  std::optional<KeyedMachine> b_;
  Rotation rotation_ = *create_rotation(a_.layout, kAuthority, kNow);
  std::optional<RotationKeeper> keeper_;
  std::vector<std::unique_ptr<bus::Subscription>> listeners_;
  std::string heard_;
};

TEST_F(RotationExchange, SurvivesLossesAndARestartAndShowsNoKey) {
  auto exchange = order(a_);
  constexpr size_t kLongerThanARequest = 500;
  ASSERT_TRUE(world_.run_until([&] { return heard_.size() > kLongerThanARequest; }));
  start_keeper();
  world_.faults().drop = world_.faults().duplicate = 300;
  ASSERT_TRUE(is_answered(*exchange));
  const KeyReport& report = exchange->reports().at("b");
  EXPECT_EQ(report.error, "");
  EXPECT_EQ(report.keys.at(&kAuthority).rotation.phase, kTrusted);
  EXPECT_EQ(report.keys.at(&kAuthority).rotation.new_key, "");
  EXPECT_EQ(read_rotation(b_->layout, kAuthority)->new_key, rotation_.new_key);
  EXPECT_THAT(heard_, HasSubstr("PUBLIC KEY"));
  EXPECT_THAT(heard_, testing::Not(HasSubstr("PRIVATE KEY")));
}

TEST_F(RotationExchange, ACopyOfTheKeysIsNotEnough) {
  KeyedMachine copy(&a_);
  copy.become_member("a", "another password");
  EXPECT_FALSE(is_answered(*order(copy)));
  EXPECT_FALSE(is_being_replaced(b_->layout, kAuthority));
}

}  // namespace
}  // namespace kubus::machine
