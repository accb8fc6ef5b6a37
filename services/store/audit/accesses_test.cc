// Tests which replies are recorded as accesses, that they wait for their records, and the limits.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "schemas/bus/audit_generated.h"
#include "schemas/bus/event_generated.h"
#include "schemas/bus/verbs.h"
#include "services/store/testing/users_of_api.h"

namespace kubus::store::testing {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using wire::AccessType;
using wire::Verb;

StoreOptions recording() {
  StoreOptions out;
  out.accesses.records = true;
  return out;
}

class Accesses : public ::testing::Test {
 protected:
  Accesses() {
    w_.create("secrets", "default", R"({"metadata":{"name":"s"},"stringData":{"p":"hunter2"}})");
    for (const char* user : {"ann", "eve"})
      w_.grant(user, "", user, R"({"apiGroups":["*"],"resources":["*"],"verbs":["*"]})");
    w_.world.run_for(std::chrono::seconds(1));
    EXPECT_EQ(news().at(0).type, AccessType::Started);
  }

  static wire::RequestT on_secret(Verb verb, const std::string& name = "s") {
    return StoreWorld::request(verb, "secrets", "default", name);
  }

  static wire::RequestT patch(const std::string& text) {
    wire::RequestT r = on_secret(Verb::Patch);
    r.operations[0]->patch_type = wire::PatchType::Merge;
    r.operations[0]->patch.assign(text.begin(), text.end());
    return r;
  }

  // Returns the records since the last call.
  std::vector<wire::AccessRecordT> news() {
    std::vector<wire::AccessRecordT> out;
    for (size_t before = SIZE_MAX; std::exchange(before, out.size()) != out.size();) {
      for (const Payload& bytes : w_.store().accesses().after(last_, 1000)) {
        EXPECT_EQ(as_text(bytes.view()).find("hunter2"), std::string::npos);
        wire::GetAccessRecord(bytes.data())->UnPackTo(&out.emplace_back());
        last_ = out.back().sequence;
      }
    }
    return out;
  }

  std::vector<std::string> new_lines() {
    std::vector<std::string> out;
    for (const wire::AccessRecordT& r : news()) {
      std::string who = r.on_behalf_of ? r.on_behalf_of->user : r.actor;
      out.push_back(who + " " + std::string(wire::name_of(r.verb)) + " " + r.name);
    }
    return out;
  }

  ApiWorld w_{1, recording()};
  uint64_t last_ = 0;
};

TEST_F(Accesses, EachReadOfValuesHasARecord) {
  Got got = w_.as("ann", on_secret(Verb::Get));
  ASSERT_TRUE(got);
  ASSERT_TRUE(w_.list("secrets", ""));                                // on a worker
  ASSERT_TRUE(w_.list("secrets", "default", "", "metadata.name=s"));  // on the loop
  wire::RequestT watch = on_secret(Verb::EventsAfter, "");
  watch.operations[0]->api_version = "v1";
  watch.operations[0]->after = got.revision();
  ASSERT_TRUE(w_.as("ann", std::move(watch)));
  EXPECT_THAT(new_lines(),
              ElementsAre("ann get s", "admin list ", "admin list ", "ann events-after "));

  wire::RequestT past = on_secret(Verb::Get);
  past.operations[0]->revision = got.revision();
  past.impersonate = identity("eve");
  ASSERT_TRUE(w_.as("ann", std::move(past)));
  auto records = news();
  ASSERT_EQ(records.size(), 1U);
  EXPECT_EQ(records[0].revision, got.revision());
  EXPECT_EQ(records[0].impersonate->user, "eve");
  EXPECT_THAT(records[0].on_behalf_of->groups, ElementsAre("system:authenticated"));
}

TEST_F(Accesses, AWriteHasARecordUnlessTheHistoryHasIt) {
  ASSERT_TRUE(w_.as("ann", patch(R"({"metadata":{"labels":{"a":"b"}}})")));
  EXPECT_THAT(new_lines(), IsEmpty());
  ASSERT_TRUE(w_.as("ann", patch("{}")));
  wire::RequestT dry = on_secret(Verb::Delete);
  dry.dry_run = true;
  ASSERT_TRUE(w_.as("ann", std::move(dry)));
  EXPECT_THAT(new_lines(), ElementsAre("ann patch s", "ann delete s"));

  wire::RequestT both = patch(R"({"metadata":{"labels":{"a":"c"}}})");
  both.operations.push_back(std::move(on_secret(Verb::Get).operations[0]));
  ASSERT_TRUE(w_.as("ann", std::move(both)));
  EXPECT_THAT(new_lines(), ElementsAre("ann get s"));
}

TEST_F(Accesses, ARevertedPatchHasARecordIfItRan) {
  wire::RequestT all = patch(R"({"metadata":{"labels":{"a":"b"}}})");
  all.atomic = true;
  all.operations.push_back(std::move(on_secret(Verb::Delete, "missing").operations[0]));
  all.operations.push_back(std::move(patch("{}").operations[0]));
  ASSERT_FALSE(w_.as("ann", std::move(all)));
  EXPECT_THAT(new_lines(), ElementsAre("ann patch s"));
}

TEST_F(Accesses, ComponentsOtherKindsAndFailuresHaveNone) {
  ASSERT_TRUE(w_.get("secrets", "default", "s", "controllers"));
  ASSERT_TRUE(w_.list("configmaps", "default"));
  ASSERT_TRUE(w_.as("ann", on_secret(Verb::History)));
  ASSERT_FALSE(w_.as("nobody", on_secret(Verb::Get)));
  ASSERT_FALSE(w_.as("ann", on_secret(Verb::Get, "missing")));
  EXPECT_THAT(new_lines(), IsEmpty());
}

TEST_F(Accesses, ThePagesOfAnArchiveShareARecord) {
  auto page = [&](const std::string& token, bool with_secrets) {
    wire::RequestT r;
    wire::OperationT& op = *r.operations.emplace_back(std::make_unique<wire::OperationT>());
    op.verb = Verb::Archive;
    op.with_secrets = with_secrets;
    op.continue_token = token;
    ASSERT_TRUE(w_.call(std::move(r)));
  };
  page("0", false);
  EXPECT_THAT(new_lines(), IsEmpty());
  for (const char* token : {"0", "1", "2"}) page(token, true);
  EXPECT_THAT(new_lines(), ElementsAre("admin archive "));
}

TEST_F(Accesses, AnAnsweredReadSurvivesACrash) {
  ASSERT_TRUE(w_.as("ann", on_secret(Verb::Get)));
  w_.restart();
  EXPECT_THAT(new_lines(), ElementsAre("ann get s"));
  w_.options().accesses.records = false;
  w_.restart();
  ASSERT_TRUE(w_.as("ann", on_secret(Verb::Get)));
  w_.world.run_for(std::chrono::seconds(1));
  auto records = news();
  ASSERT_EQ(records.size(), 1U);
  EXPECT_EQ(records[0].type, AccessType::Stopped);
}

TEST_F(Accesses, NoValueLeavesWhileItsRecordCannotBeWritten) {
  w_.tables().set_failure("the disk is gone");
  Got got = w_.as("ann", on_secret(Verb::Get));
  EXPECT_FALSE(got);
  EXPECT_TRUE(got.object.is_null());
  EXPECT_TRUE(w_.list("configmaps", "default"));
  w_.tables().set_failure("");
  EXPECT_TRUE(w_.as("ann", on_secret(Verb::Get)));
}

TEST_F(Accesses, AFloodDropsOnlyItsOwnRecordsAndTheLossIsReported) {
  constexpr size_t kBytes = 16 << 10, kReads = 300;
  w_.options().accesses.bytes = kBytes;
  w_.restart();
  ASSERT_TRUE(w_.as("ann", on_secret(Verb::Get)));
  for (size_t i = 0; i < kReads; ++i) ASSERT_TRUE(w_.as("eve", on_secret(Verb::Get)));
  w_.restart();
  EXPECT_LE(w_.store().accesses().bytes(), kBytes + 512);
  auto records = news();
  EXPECT_EQ(records.at(0).on_behalf_of->user, "ann");
  EXPECT_EQ(records.at(1).type, AccessType::Loss);
  EXPECT_EQ(records.at(1).on_behalf_of->user, "eve");
  EXPECT_EQ(records.at(1).count + records.size() - 2, kReads);
  // A reader who keeps up has missed nothing.
  ASSERT_TRUE(w_.as("eve", on_secret(Verb::Get)));
  EXPECT_THAT(new_lines(), ElementsAre("eve get s"));
}

TEST_F(Accesses, AUserAgentCannotClaimAnImpersonation) {
  wire::RequestT r = patch("{}");
  r.source = "192.0.2.1 curl, impersonated by boss";
  ASSERT_TRUE(w_.as("eve", std::move(r)));
  EXPECT_THAT(news().at(0).source, HasSubstr("curl; impersonated"));
}

TEST(AccessLog, ManyUsersStayWithinTheLimitAndAllAreCounted) {
  constexpr size_t kBytes = 8 << 10, kUsers = 500;
  constexpr int64_t kDayNs = 86'400'000'000'000;
  AccessLog log({true, kBytes});
  std::vector<AuditPut> puts;
  for (size_t i = 0; i < kUsers; ++i) {
    wire::AccessRecordT record;
    record.actor = "user:" + std::to_string(i);
    record.time = kDayNs * static_cast<int64_t>(i / 5 + 1);
    log.add(std::move(record), false);
    log.take_puts(&puts);
    log.on_written();
    ASSERT_LE(log.bytes(), kBytes + 512);
  }
  uint64_t counted = 0;
  for (const Payload& bytes : log.after(0, SIZE_MAX))
    counted += std::max<uint64_t>(1, wire::GetAccessRecord(bytes.data())->count());
  EXPECT_EQ(counted, kUsers);
}

}  // namespace
}  // namespace kubus::store::testing
