#pragma once
/* Encodes and decodes the formats of etcd's JSON gateway: keys, integers as strings, headers and
 * errors. These functions do no I/O. */
#include "base/text.h"
#include "etcd/etcd.h"
#include "json/json.h"

/* Appends "key":"<base64>" and, for a prefix, "range_end" as well. */
void codec_add_key(struct text *to, const char *key, bool prefix);

/* These read an integer given as a string or a number. An absent field is 0, as in protobuf.
 * Errors: ERR_PROTOCOL. */
enum err_code codec_read_int(struct json_reader reader, const char *key, int64_t *ret_value,
                             struct err *err);
enum err_code codec_read_uint(struct json_reader reader, const char *key, uint64_t *ret_value,
                              struct err *err);
/* Reads the object's "header" field. An absent header yields all zeros. */
enum err_code codec_read_header(struct json_reader reader, struct etcd_header *ret_header,
                                struct err *err);

/* Classifies a gRPC error by etcd's message or, if that is unknown, by the status code. */
enum etcd_failure codec_classify_failure(int64_t grpc_code, const char *message);
/* Maps a failure to the general error code. */
enum err_code codec_failure_code(enum etcd_failure failure);
