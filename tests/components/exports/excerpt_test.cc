// Tests that the export of one namespace reads like the store, at each revision of a random
// history.
#include "services/history/recording/excerpt.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <random>

#include "bus/jumps.h"
#include "services/store/engine/memory.h"
#include "services/store/replay/restored.h"
#include "services/store/restore/excerpt.h"
#include "tests/components/explanation/user_source.h"

namespace kubus::store {
namespace {

class ExcerptTest : public ::testing::TestWithParam<unsigned> {
 protected:
  ExcerptTest() {
    for (const char* ns : {"shop", "bank"})
      w.create("namespaces", "", fmt::format(R"({{"metadata":{{"name":"{}"}}}})", ns));
    w.grant(
        "ann", "shop", "reader",
        R"({"apiGroups":[""],"resources":["configmaps","secrets"],"verbs":["get","list","watch"]})");
  }
  ~ExcerptTest() override { std::filesystem::remove(path); }

  // Creates, changes and deletes a few names.
  void change(int count) {
    for (int i = 0; i < count; ++i) {
      const char* ns = random() % 4 == 0 ? "bank" : "shop";
      const char* resource = random() % 5 == 0 ? "secrets" : "configmaps";
      const std::string name = fmt::format("o{}", random() % 6);
      const std::string labels = fmt::format(R"("labels":{{"n":"{}"}})", random() % 1000);
      if (!w.get(resource, ns, name)) {
        w.create(resource, ns, fmt::format(R"({{"metadata":{{"name":"{}",{}}}}})", name, labels));
      } else if (random() % 8 == 0) {
        w.remove(resource, ns, name);
      } else {
        w.patch(resource, ns, name, fmt::format(R"({{"metadata":{{{}}}}})", labels));
      }
    }
    w.world.settle();
  }

  std::unique_ptr<State> exported(Revision from) {
    explanation::UserSource ann(w, "ann");
    const auto written = recording::write_excerpt(
        ann, {.path = path, .header = {.cluster = "c", .from = from, .ns = "shop"}});
    EXPECT_TRUE(written) << written.error().message;
    auto engine = open_memory(std::make_shared<MemoryTables>());
    const Status loaded =
        load_excerpt(**archive::FileReader::open(path), engine.get(), schema::builtin_registry());
    EXPECT_TRUE(loaded) << loaded.error().message;
    return open_restored(w.host("replay").ports(), std::move(engine)).value();
  }

  static std::vector<uint64_t> versions_in(const View& view, const char* resource, const char* ns,
                                           Revision at) {
    ListPage page;
    EXPECT_TRUE(
        view.list({.kind = &testing::kind(resource), .ns = ns, .revision = at, .limit = 0}, &page));
    std::vector<uint64_t> out;
    out.reserve(page.items.size());
    for (const Stored& one : page.items) out.push_back(one.revision.value());
    return out;
  }

  testing::ApiWorld w;
  std::mt19937 random{GetParam()};
  std::string path = fmt::format("{}excerpt-{}.kubus", ::testing::TempDir(), ::getpid());
};

TEST_P(ExcerptTest, HasEachStateOfItsNamespaceAndNothingElse) {
  change(100);
  const Revision middle = w.store().state().committed().revision();
  change(1200);  // more events than between two marks of a lane
  const Revision from = GetParam() % 2 == 0 ? Revision() : middle;
  const auto state = exported(from);
  const View live = w.store().state().committed(), file = state->committed();
  ASSERT_EQ(file.revision(), live.revision());
  for (Revision at = from.next(); at <= live.revision(); at = at.next()) {
    for (const char* resource : {"configmaps", "secrets"}) {
      ASSERT_EQ(versions_in(file, resource, "shop", at), versions_in(live, resource, "shop", at));
      ASSERT_EQ(versions_in(file, resource, "bank", at), std::vector<uint64_t>());
    }
  }
  EXPECT_EQ(versions_in(file, "roles", "shop", live.revision()), std::vector<uint64_t>());
  const Lane lane{&testing::kind("configmaps"), "shop", "", ""};
  EXPECT_EQ(file.events_after(lane, middle, SIZE_MAX)->events.size(),
            live.events_after(lane, middle, SIZE_MAX)->events.size());
}

INSTANTIATE_TEST_SUITE_P(Seeds, ExcerptTest, ::testing::Values(1, 2));

TEST(ExcerptGaps, AreFilledUnlessAJumpCanCrossThem) {
  EXPECT_EQ(archive::revisions_to_fill(10, 11), 0U);
  EXPECT_EQ(archive::revisions_to_fill(10, 5000), 4989U);
  for (const uint64_t next : {uint64_t{2'000'001}, uint64_t{1'799'000'000'000'456}}) {
    const uint64_t count = archive::revisions_to_fill(10, next);
    EXPECT_LT(count, bus::kJumpUnit);
    EXPECT_TRUE(bus::is_jump(10, next - count));
  }
}

}  // namespace
}  // namespace kubus::store
