// OpenAPI v2 for clients that can't read v3, derived from the v3 documents.
#pragma once

#include <boost/json/object.hpp>
#include <set>
#include <string>

namespace kubus::gateway {

// Joins v3 documents into one v2 document. Keeps only its text, which is much smaller than a tree.
class OpenApiV2Writer {
 public:
  // `protobuf`: the form that kubectl reads, message openapi.v2.Document of gnostic.
  explicit OpenApiV2Writer(bool protobuf) : protobuf_(protobuf) {}

  void add(const boost::json::object& v3);
  // Adds the schemas of an aggregated server's v2 document and its paths below /apis, unless they
  // are known. Ignores a document that is malformed.
  void add_foreign(std::string_view v2);
  std::string finish() const;

 private:
  void append(const boost::json::object& paths, const boost::json::object& definitions);

  bool protobuf_;
  boost::json::object info_;
  std::string paths_, definitions_;  // members of JSON objects, or fields of messages
  std::set<std::string> defined_;    // the names of paths and schemas
};

}  // namespace kubus::gateway
