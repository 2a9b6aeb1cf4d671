import { connect } from '@muster/sdk';
import express from 'express';
import { createProxyMiddleware } from 'http-proxy-middleware';

const muster = connect();

export const app = express().use(
  createProxyMiddleware({
    pathFilter: '/orders',
    target: 'http://orders.muster',
    agent: muster.agent,
    changeOrigin: true,
  }),
);
