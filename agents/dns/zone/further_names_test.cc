#include "agents/dns/zone/further_names.h"

#include <gmock/gmock.h>

#include "agents/dns/testing/objects.h"

namespace kubus::dns {
namespace {

TEST(FurtherNames, HaveTheAddressesOfTheirService) {
  Object db =
      testing::object_of(schema::builtin_kind("", "services"), R"({"metadata":{"name":"my-db",
      "namespace":"shop","annotations":{"kubus.io/dns-names":"My_db,db.example,my-db,a b,a..b,"}},
      "spec":{"clusterIP":"None"}})");
  auto records = records_of(db, {testing::slice(R"({"addresses":["10.1.0.1"]})")}, "k");
  add_further_names(db, "k", &records);
  std::vector<std::string> names;
  for (const Record& record : records) {
    if (record.type == RecordType::kA && record.value == "10.1.0.1") names.push_back(record.name);
  }
  EXPECT_THAT(names, ::testing::ElementsAre("10-1-0-1.my-db.shop.svc.k", "db.example.shop.svc.k",
                                            "my-db.shop.svc.k", "my_db.shop.svc.k"));
}

}  // namespace
}  // namespace kubus::dns
