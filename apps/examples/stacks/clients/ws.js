import { connect } from '@muster/sdk';
import { WebSocket } from 'ws';

const muster = connect();

export const openChat = () => new WebSocket('ws://chat.muster/', { agent: muster.agent });
