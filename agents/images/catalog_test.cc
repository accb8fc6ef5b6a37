#include "agents/images/catalog.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "bus/kit/testing/cluster.h"
#include "schemas/images/v1/images_generated.h"
#include "services/common/host/image/name.h"

namespace kubus::images {
namespace {

using std::chrono::minutes;
using std::chrono::seconds;
using testing::ElementsAre;
using testing::IsEmpty;
using testing::UnorderedElementsAre;

constexpr const char* kName = "kubus.local/web:1";

class FakeImages final : public LocalImages {
 public:
  explicit FakeImages(bus::Clock& clock) : clock_(clock) {}
  agents::ContentStore::Contents contents_of(const std::string& digest) const override {
    return {.digests = {digest}, .complete = complete.count(digest) > 0};
  }
  void list(std::function<void(Result<std::vector<agents::NamedImage>>)> done) override {
    later([this, done] {
      if (away) return done(Error(Code::kUnavailable, "no containerd"));
      std::vector<agents::NamedImage> out;
      for (const auto& [name, digest] : names) out.push_back({name, digest});
      done(out);
    });
  }
  void remove(const std::string& name, std::function<void(Status)> done) override {
    later([this, name, done] {
      complete.erase(names[name]);
      names.erase(name);
      done({});
    });
  }
  void import(const std::string& name, const std::string& digest) {
    names[name] = digest;
    complete.insert(digest);
  }

  std::map<std::string, std::string> names;
  std::set<std::string> complete;
  bool away = false;

 private:
  void later(std::function<void()> f) { timers_.push_back(clock_.after(seconds(1), std::move(f))); }
  bus::Clock& clock_;
  std::vector<std::unique_ptr<bus::Timer>> timers_;
};

// A node with its own images and view of the cluster.
struct Node {
  Node(kit::testing::Cluster& c, const std::string& name, const std::string& address)
      : ports(c.host(name).ports()),
        local(ports.clock),
        catalog(ports, local,
                {.client = c.client_options("images:" + name), .node = name, .address = address}) {}
  bus::Ports ports;
  FakeImages local;
  Catalog catalog;
};

struct CatalogTest : testing::Test {
  CatalogTest() { c.world.settle(); }
  ObjectKey key() const {
    return {&schema::builtin_kind("kubus.io", "images"), "", agents::image_object_name(kName)};
  }
  void put(const std::string& digest, const std::string& metadata = "",
           const std::string& nodes = "") {
    c.store.put(*key().kind, "",
                kit::testing::parse(R"({"metadata":{"name":")" + key().name + "\"" + metadata +
                                    R"(},"spec":{"nodes":{)" + nodes + R"(},"image":")" + kName +
                                    R"(","digest":")" + digest + "\"}}"));
    c.world.run_for(seconds(5));
  }
  std::map<std::string, std::string> offers() {
    std::map<std::string, std::string> out;
    Object image = c.store.find(key());
    const auto* nodes = image ? image.as<images::v1::Image>()->spec()->nodes() : nullptr;
    for (size_t i = 0; nodes && i < nodes->size(); ++i)
      out[nodes->Get(i)->key()->str()] = nodes->Get(i)->value()->str();
    return out;
  }

  kit::testing::Cluster c{1};
  Node a{c, "a", "10.0.0.1:1"}, b{c, "b", "10.0.0.2:1"};
};

TEST_F(CatalogTest, AContainerdThatStartsLaterIsReportedOnlyIfItStaysAway) {
  a.local.away = true;
  put("sha256:1");
  EXPECT_THAT(c.host("a").complaints(), IsEmpty());
  c.world.run_for(seconds(10));
  EXPECT_THAT(c.host("a").complaints(), ElementsAre(testing::HasSubstr("no containerd")));
}

TEST_F(CatalogTest, ANodeIsNeverItsOwnSource) {
  put("sha256:1", "", R"("former":"10.0.0.2:1")");
  EXPECT_THAT(a.catalog.sources_of("kubus.local/web"), ElementsAre("10.0.0.2:1"));
  EXPECT_THAT(b.catalog.sources_of("kubus.local/web"), IsEmpty());
}

TEST_F(CatalogTest, NodesOfferWhatTheyHave) {
  a.local.import(kName, "sha256:1");
  put("sha256:1");
  EXPECT_EQ(offers(), (std::map<std::string, std::string>{{"a", "10.0.0.1:1"}}));
  EXPECT_EQ(b.catalog.digest_of(kName), "sha256:1");
  EXPECT_EQ(b.catalog.digest_of("kubus.local/web:2"), "");
  EXPECT_THAT(b.catalog.digests_in("kubus.local/web"), ElementsAre("sha256:1"));
  EXPECT_THAT(b.catalog.sources_of("kubus.local/web"), ElementsAre("10.0.0.1:1"));
  EXPECT_THAT(a.catalog.sources_of("kubus.local/web"), IsEmpty());

  b.catalog.check_soon("kubus.local/web");
  c.world.run_for(seconds(30));
  b.local.import(kName, "sha256:1");  // a slow one
  c.world.run_for(seconds(30));
  EXPECT_EQ(offers().size(), 2u);
  b.local.complete.clear();  // garbage collection
  c.world.run_for(minutes(6));
  EXPECT_EQ(offers().size(), 1u);
}

TEST_F(CatalogTest, AnImportReplacesTheEarlierImageEverywhere) {
  a.local.import(kName, "sha256:1");
  b.local.import(kName, "sha256:1");
  put("sha256:1");
  EXPECT_EQ(offers().size(), 2u);
  a.local.import(kName, "sha256:2");
  put("sha256:2");
  EXPECT_EQ(offers(), (std::map<std::string, std::string>{{"a", "10.0.0.1:1"}}));
  EXPECT_EQ(a.local.names.size(), 1u);
  EXPECT_TRUE(b.local.names.empty());
}

TEST_F(CatalogTest, ARemovedImageGoesFromAllNodes) {
  a.local.import(kName, "sha256:1");
  b.local.import(kName, "sha256:1");
  put("sha256:1");
  put("sha256:1",
      R"(,"deletionTimestamp":"2026-01-01T00:00:00Z","finalizers":["kubus.io/images","x/y"])");
  c.world.run_for(seconds(30));
  EXPECT_TRUE(a.local.names.empty());
  EXPECT_TRUE(b.local.names.empty());
  EXPECT_TRUE(offers().empty());
  Object image = c.store.find(key());
  ASSERT_TRUE(image);
  ASSERT_EQ(image.meta().finalizers()->size(), 1u);
  EXPECT_EQ(image.meta().finalizers()->Get(0)->str(), "x/y");
  EXPECT_EQ(b.catalog.digest_of(kName), "");
}

TEST_F(CatalogTest, ANodeWithAnotherAddressCorrectsItsEntry) {
  a.local.import(kName, "sha256:1");
  put("sha256:1", "", R"("a":"10.0.0.9:1")");
  EXPECT_EQ(offers()["a"], "10.0.0.1:1");
}

}  // namespace
}  // namespace kubus::images
