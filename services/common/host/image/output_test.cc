#include "services/common/host/image/output.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace kubus::agents {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;
using testing::UnorderedElementsAre;

TEST(Output, NamesWhatAnArchiveContained) {
  auto images = read_imported(
      "unpacking kubus.local/web:1 (sha256:6f7e)...done\n"
      "unpacking docker.io/library/db:2 (sha256:14d1)...done\n"
      "some other line\n");
  ASSERT_EQ(images.size(), 2u);
  EXPECT_EQ(images[0].name, "kubus.local/web:1");
  EXPECT_EQ(images[0].digest, "sha256:6f7e");
  EXPECT_EQ(images[1].name, "docker.io/library/db:2");
}

TEST(Output, GivesTheReasonOfARefusalInOneLine) {
  EXPECT_EQ(read_refusal("time=\"now\" level=warning msg=\"DEPRECATION\"\n"
                         "unpacking web:1 (sha256:6f7e)...ctr: unexpected EOF\n"),
            "the file is damaged or incomplete: ctr: unexpected EOF");
  EXPECT_EQ(read_refusal("unpacking web:1 (sha256:6f7e)..."), "ctr has ended without a reason");
  EXPECT_EQ(read_refusal("cat: -: Is a directory\nctr: unrecognized image format\n"),
            "cat: -: Is a directory; ctr: unrecognized image format");
}

TEST(Output, ReadsTheTableOfImages) {
  auto images = read_listed(
      "REF    TYPE    DIGEST    SIZE    PLATFORMS   LABELS\n"
      "kubus.local/web:1 application/vnd.oci.image.manifest.v1+json sha256:6f7e 1.9 MiB "
      "linux/amd64 -\n");
  ASSERT_EQ(images.size(), 1u);
  EXPECT_EQ(images[0].name, "kubus.local/web:1");
  EXPECT_EQ(images[0].digest, "sha256:6f7e");
}

TEST(Output, TheLastTagTakesDerivedNamesAlong) {
  std::vector<NamedImage> all = {{"r.io/a:1", "sha256:1"},
                                 {"r.io/a@sha256:1", "sha256:1"},
                                 {"sha256:id", "sha256:1"},
                                 {"r.io/b:1", "sha256:2"}};
  EXPECT_THAT(names_of(all, "r.io/a:1"),
              UnorderedElementsAre("r.io/a:1", "r.io/a@sha256:1", "sha256:id"));
  EXPECT_THAT(names_of(all, "r.io/none:1"), IsEmpty());
  all.push_back({"r.io/a:2", "sha256:1"});
  EXPECT_THAT(names_of(all, "r.io/a:1"), ElementsAre("r.io/a:1"));
  all.back().name = "r.io/other:1";
  EXPECT_THAT(names_of(all, "r.io/a:1"), UnorderedElementsAre("r.io/a:1", "r.io/a@sha256:1"));
}

}  // namespace
}  // namespace kubus::agents
