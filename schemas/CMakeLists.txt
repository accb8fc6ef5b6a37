flatbuffer_schema(bus OBJECT_API FILES bus/envelope.fbs bus/event.fbs bus/admission.fbs bus/heartbeat.fbs)
flatbuffer_schema(rehearsal OBJECT_API FILES bus/rehearsal.fbs)
flatbuffer_schema(release_plan OBJECT_API FILES bus/release_plan.fbs)
flatbuffer_schema(audit OBJECT_API FILES bus/audit.fbs)
flatbuffer_schema(user_backups OBJECT_API FILES bus/user_backups.fbs)
flatbuffer_schema(metrics FILES bus/metrics.fbs)
flatbuffer_schema(requests FILES bus/requests.fbs)
flatbuffer_schema(calls FILES bus/calls.fbs)
flatbuffer_schema(recall FILES bus/recall.fbs)
flatbuffer_schema(machines FILES bus/machines.fbs bus/rotation.fbs)
flatbuffer_schema(members FILES bus/members.fbs bus/replication.fbs)
# Every schema of an API group belongs to the API: a new file is found by itself.
file(GLOB api RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} CONFIGURE_DEPENDS */v*/*.fbs)
flatbuffer_schema(api READ_ONLY FILES ${api})
flatbuffer_reflection(FILES ${api} bus/orders.fbs bus/questions.fbs bus/reports.fbs bus/test_requests.fbs)
# The attributes declare no type, but the headers of the others include their header. Writing it only if it differs avoids
# rebuilding everything after each configuration.
file(CONFIGURE OUTPUT ${CMAKE_BINARY_DIR}/gen/schemas/attributes_generated.h CONTENT "#pragma once\n")
add_subdirectory(lib)
