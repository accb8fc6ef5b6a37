#include "cli/history/change_text.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"

namespace kubus::cli {
namespace {

using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::StartsWith;

struct ChangeTextTest : ::testing::Test {
  ChangeTextTest() {
    e.type = wire::EventType::Modified;
    e.revision = 716;
    e.resource = "configmaps";
    e.namespace_ = "shop";
    e.name = "api";
    e.actor = "gateway";
    e.user = "ann";
    e.changed = {"data.PORT"};
  }
  kit::EventView event(const std::string& port = "80B0") {
    e.object = *codec::from_json(schema::builtin_kind("", "configmaps"),
                                 R"({"metadata":{"name":"api"},"data":{"PORT":")" + port + R"("}})",
                                 nullptr);
    flatbuffers::FlatBufferBuilder b;
    b.Finish(wire::CreateEvent(b, &e));
    return kit::EventView::from(Payload::copy_of({b.GetBufferPointer(), b.GetSize()}),
                                schema::builtin_registry())
        .value();
  }
  wire::EventT e;
};

TEST(ShortSource, NamesOnlyTheBrowser) {
  EXPECT_EQ(short_source("::1 Mozilla/5.0 (X11) Chrome/140.0 Safari/537.36"), "::1 Chrome");
  EXPECT_EQ(short_source("::1 Mozilla/5.0 (X11) Gecko/20100101 Firefox/140.0"), "::1 Firefox");
  EXPECT_EQ(short_source("::1 Mozilla/5.0 (X11"), "::1 browser");
  EXPECT_EQ(short_source("::1 kubectl/v1.34.0 (linux)"), "::1 kubectl/v1.34.0 (linux)");
}

TEST_F(ChangeTextTest, NamesTheWebhookThatChangedAField) {
  e.type = wire::EventType::Added;
  wire::MutationT& mutation = *e.mutations.emplace_back(std::make_unique<wire::MutationT>());
  mutation.by = "webhook \"a.example.com\"";
  mutation.paths = {"data.PORT", "data.\x1b"};
  std::string text = ChangeText({}, "default").changes(event(), Object());
  EXPECT_THAT(text, StartsWith("        webhook \"a.example.com\" changed data.PORT, data."));
  EXPECT_EQ(text.find('\x1b'), std::string::npos);
}

TEST_F(ChangeTextTest, SaysWhoChangedWhat) {
  ChangeText text({}, "default");
  EXPECT_THAT(text.headline(event(), 0, ""), EndsWith("  ann changed configmap/api -n shop\n"));
  EXPECT_EQ(text.changes(event(), *event("8080").object()),
            "        data.PORT: \"8080\" → \"80B0\"\n");
  EXPECT_THAT(text.changes(event(), Object()), StartsWith("        data.PORT\n"));
  EXPECT_THAT(ChangeText({.color = true}, "").changes(event("\\u001b"), *event().object()),
              EndsWith("\x1b[32m\"\\u001b\"\x1b[0m\n"));
}

TEST_F(ChangeTextTest, SummarizesFoldedEventsBeforeTheNextOne) {
  ChangeText text({}, "shop");
  e.user = "";
  e.changed = {"status.phase"};
  text.fold(event());
  text.fold(event());
  EXPECT_THAT(text.headline(event(), 0, ""),
              StartsWith("        … 2 status changes (see --routine)\n   716  "));
  EXPECT_EQ(text.take_summary(), "");
}

TEST_F(ChangeTextTest, FitsEveryWidthAndShowsTheDifference) {
  std::string same(200, 'x');
  for (size_t width = 20; width < 120; ++width) {
    ChangeText text({.width = width}, "");
    std::string lines = text.headline(event(), 0, same) + text.note(same) +
                        text.changes(event(same + "新しい" + same), *event(same + "old").object());
    for (const std::string& line : split(lines, '\n')) EXPECT_LE(columns_of(line), width) << line;
    if (width >= 60) {
      EXPECT_THAT(lines, HasSubstr("old\" → …xxxxxxxxxxxx新しい"));
    }
  }
}

}  // namespace
}  // namespace kubus::cli
